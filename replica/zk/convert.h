/* convert.h - ZooKeeper's terms and the state machine's: paths, versions, errors, stats. Pure. */
#ifndef PACT_ZK_CONVERT_H
#define PACT_ZK_CONVERT_H

#include "proto/jute.h"
#include "replica/state/state.h"

/* --- names and paths --- */

enum { SHOWN_NAME_BYTES = 3 * LIMIT_NAME_BYTES + 1 };

/* Whether it is UTF-8 of characters that ZooKeeper allows. */
bool convert_is_text(struct bytes name);
/* A name as clients see it: what is no text has %XX in place of such bytes. Returns the length. */
size_t convert_name(struct bytes name, char to[SHOWN_NAME_BYTES]);
/* The name that is shown like this; false: there can be none. */
bool convert_shown_name(struct bytes shown, uint8_t name[LIMIT_NAME_BYTES], size_t *len);

/* Whether a path can be a znode's: absolute, no empty part, no "." or "..", no control characters, UTF-8, and nothing
 * over our limits. `sequential`: a number will follow it, so that it may end in '/'. */
bool convert_path_is_valid(struct jute_bytes path, bool sequential);
/* A valid path as the state machine has it; borrows from it, or from `room`. */
struct where convert_path(const struct state *state, struct jute_bytes path, char room[LIMIT_PATH_BYTES]);
/* The znode at a path; NULL: there is none, or a client cannot see it: a file that is not written yet. */
const struct node *convert_find(const struct state *state, struct jute_bytes path);
/* The other way round. False: it is longer than a client could name. */
bool convert_path_of(const struct state *state, const struct node *node, char room[LIMIT_PATH_BYTES],
                     struct bytes *path);

/* --- the rest --- */

/* Version -1 is any; what is below it never matches, which the state machine says by a number that no version has. */
int64_t convert_version(int32_t version);
/* What a refusal (enum error) is called by ZooKeeper. */
enum zk_error convert_error(int code);
void convert_stat(const struct node_stat *from, struct zk_stat *to);

struct jute_bytes convert_bytes(struct bytes bytes); /* never null */
struct bytes convert_jute(struct jute_bytes bytes);  /* null is empty */

#endif
