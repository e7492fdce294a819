/* txn_run.h - commits the text of a transaction for a caller, and words the result. */
#ifndef PACT_TXN_RUN_H
#define PACT_TXN_RUN_H

#include "fs/mount/base/mount.h"

struct txn_input {
    uint64_t directory;
    char *text;
    size_t len;
    bool has_fenced_writer; /* The transaction is refused unless its reader takes a lost claim again (fence.h). */
};

/* Replies to the request, and takes over the result. It may run in any thread, and must not wait. */
typedef void txn_finisher(fuse_req_t req, void *arg, int code, char *result);

/* Takes over the text, which has room for one more byte. Its paths begin at the znode `directory`. */
void txn_run(fuse_req_t req, const struct txn_input *input, txn_finisher *finish, void *arg);

/* These return a result, which the caller frees. `line` may be 0, and `reason` NULL for the text of the code. */
char *txn_failure_text(size_t line, int code, const char *reason);
char *txn_resumed_text(const struct result *result); /* For a transaction that an earlier worker has sent. */

#endif
