/* state_client.h - helpers for tests that make requests as a ZooKeeper client. They extend state_story.h. */
#ifndef PACT_STATE_CLIENT_H
#define PACT_STATE_CLIENT_H

#include "replica/state/base/acl.h"
#include "tests/support/state_story.h"

/* Opens a client's session, from which the story's later requests come, and returns its id. `id` is "scheme:id". */
uint64_t client_session(struct story *story, uint8_t nonce, const char *id);

/* Returns the request that the port makes for a client's create, with mode 0755. A NULL text means no data, and an
 * empty acl means no ACL. */
struct request client_create(const char *path, const char *text, struct bytes acl);
int client_make(struct story *story, const char *path, const char *text); /* everybody may everything */
int client_make_for(struct story *story, const char *path, const char *text, struct bytes acl);
int client_set_acl(struct story *story, const char *path, struct bytes acl, uint32_t others);

/* "rw world:anyone, rwcda ip:10.0.0.1" as a list, in one of four static buffers that take turns. */
struct bytes acl_of(const char *text);
/* Returns a znode's ACL as such a text, in a static buffer. */
const char *story_acl(const struct story *story, const char *path);

/* The state goes through a snapshot, and must come back the same. */
void story_reload(struct story *story);

#endif
