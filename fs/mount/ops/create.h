/* create.h - what all ways of making a name have in common. */
#ifndef PACT_CREATE_H
#define PACT_CREATE_H

#include "fs/client/text/token.h"
#include "fs/mount/ops/common/call.h"
#include "fs/mount/ops/common/path_check.h"

struct making {
    enum node_kind kind;
    mode_t mode;
    bool unborn, open_existing;
    const char *special; /* SPECIAL_FIFO, SPECIAL_SOCKET or NULL. */
    struct bytes data;
    struct token_name name;   /* Its tokens include those of the directory's policy. */
    bool template;            /* The name that the kernel knows differs from the name in the tree. */
    struct lifetime demanded; /* What the tokens of the name itself ask for. */
    uint64_t claim;           /* The lock or the ephemeral that the name may be (claim.h), or 0. */
    struct owning owning;
    struct trail trail;
};

/* The `copy` of a call that makes a name. */
struct creation {
    uint64_t parent;
    struct node_stat stat; /* That of the new znode, as far as it is known. */
    struct result result;  /* It is set once the request has succeeded. */
    struct data *linked;   /* For a link of an unnamed file, its data at that time. `finish` gives up the reference. */
    /* These four are for open(O_CREAT). */
    struct fuse_file_info fi;
    struct lifetime demanded;
    bool follows_symlinks, unborn;
    char template[]; /* The name that the kernel knows, if the tree has another. Otherwise it is empty. */
};

/* Fills the operation, which borrows from `name` and `making`. On a mount without tokens the whole name is taken
 * literally. */
int create_prepare(fuse_req_t req, fuse_ino_t parent, const char *name, struct making *making,
                   struct op_create *create);
/* Returns a new call for the prepared operation; never NULL. */
struct call *create_call(fuse_req_t req, const char *name, const struct making *making, const struct op_create *create,
                         void (*finish)(struct call *call, const struct result *result));
/* Replies with the new name, or the error. */
void create_finish(struct call *call, const struct result *result);

#endif
