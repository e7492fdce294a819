/* grant_world.h - a small tree with one session of each kind of principal, and tables of what each may do where. */
#ifndef PACT_GRANT_WORLD_H
#define PACT_GRANT_WORLD_H

#include "tests/support/state_client.h"

/* The callers. READER, WRITER and USER were granted `team`. USER acts as user 500, who owns team/in and nothing else.
 * The last three are ZooKeeper's clients: ANONYMOUS has no principal, GUEST acts for READER and MEMBER for WRITER. */
enum { MOUNT, READER, WRITER, USER, REVOKED, ANONYMOUS, GUEST, MEMBER, ASKERS };

/* Each of the four places "team/in/", "team/", "other/" and "" has root's file f and directory d. The root has the open
 * ACL list. Each asker owns an ephemeral in `spare`, which is granted to nobody any more. An administrator's session
 * asks next. The caller frees the story. */
struct story *world_new(uint64_t sessions[ASKERS]);
/* Joins a place and a name, in one of four static buffers that take turns. */
const char *world_path(const char *place, const char *name);
const char *world_own_path(int asker); /* Returns the path of the caller's ephemeral, in one of those buffers. */
struct bytes world_key(size_t index);  /* one of five; world_new uses those from READER to REVOKED */

enum { WORLD_COLUMNS = 5 };

/* A request that is made in each place, each time in a new world. An answer has a letter for each place:
 *   + done   - ACCESS   p NOT_PERMITTED   n NO_NODE   b BUSY   i INVALID   c NOT_EMPTY   x NO_XATTR   d NOT_DIR */
struct world_row {
    const char *name;
    int (*ask)(struct story *story, const char *place);
    const char *answers[WORLD_COLUMNS];                                /* one for each asker; NULL ends them */
    int (*prepare)(struct story *story, const char *place, int asker); /* by the administrator; may be NULL */
};
/* Fails the test if an answer differs. The first column is that of `first_asker`. */
void world_check(const struct world_row *rows, size_t count, int first_asker);

int story_grant(struct story *story, const char *name, const char *path, bool write, struct bytes new_key);
int story_revoke(struct story *story, const char *name);
int story_rekey(struct story *story, const char *name, struct bytes new_key);
uint64_t story_principal(const struct story *story, const char *name); /* fails the test if there is none */
/* Opens a session for that principal. The story's later requests come from this session. */
uint64_t story_session_of(struct story *story, uint64_t principal, uint8_t nonce);
int story_set_attr(struct story *story, const char *path, uint32_t mask, uint32_t mode, uint32_t owner);

#endif
