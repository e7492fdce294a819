/*
 * convert.h - converts paths, versions, errors and stats between ZooKeeper and the state machine. The functions are
 * pure.
 */
#ifndef PACT_ZK_CONVERT_H
#define PACT_ZK_CONVERT_H

#include "proto/jute/jute.h"
#include "replica/state/state.h"

/* --- names and paths --- */

enum { SHOWN_NAME_BYTES = 3 * LIMIT_NAME_BYTES + 1 };

/* Returns whether a name is valid UTF-8 and has only characters that ZooKeeper allows. */
bool convert_is_text(struct bytes name);
/* Writes a name as clients see it, with %XX for each byte that ZooKeeper does not allow. Returns the length. */
size_t convert_name(struct bytes name, char to[SHOWN_NAME_BYTES]);
/*
 * Works like convert_name, but returns `long_name` if that is the valid full form of `name` (short_name.h). The result
 * borrows from `long_name` or from `room`.
 */
struct bytes convert_full_name(struct bytes name, struct bytes long_name, char room[SHOWN_NAME_BYTES]);
/* Does the same for a name in the tree. */
struct bytes convert_node_name(const struct node *node, char room[SHOWN_NAME_BYTES]);
/* Reverses convert_name. Returns false if convert_name gives `shown` for no name. */
bool convert_shown_name(struct bytes shown, uint8_t name[LIMIT_NAME_BYTES], size_t *len);

/*
 * Returns whether a client's path is short enough. It may have LIMIT_CLIENT_PATH_BYTES. It may have LIMIT_PATH_BYTES if
 * each long name is counted as LIMIT_NAME_BYTES.
 */
bool convert_path_fits(struct bytes path);
/*
 * Returns whether a path is valid for a znode. It must be absolute, in UTF-8 and within the limits of pactfs, and must
 * have no empty component, ".", ".." or control character. With `sequential` it may end in '/', because a number will
 * be appended.
 */
bool convert_path_is_valid(struct jute_bytes path, bool sequential);
/* Returns whether convert_path is sure to need no room for this path. */
bool convert_path_is_plain(struct jute_bytes path);
/*
 * Converts a valid path for the state machine. The result borrows from `path` or from `room`. It is not longer than
 * `path`, nor than LIMIT_PATH_BYTES.
 */
struct where convert_path(const struct state *state, struct jute_bytes path, char *room);
/*
 * Returns the znode at a path. Returns NULL if there is none, or if it is an uncommitted file, which clients do not
 * see.
 */
const struct node *convert_find(const struct state *state, struct jute_bytes path);
/* Builds the path of a znode in `room`. Returns false if the path is too long for clients. */
bool convert_path_of(const struct state *state, const struct node *node, char room[LIMIT_CLIENT_PATH_BYTES],
                     struct bytes *path);

/* --- the rest --- */

/* Returns whether the flags of a create ask for a sequential znode. */
bool convert_is_sequential(int32_t flags);
/* Converts an expected version. -1 matches any version. Other negative values are counters that have wrapped. */
int64_t convert_version(int32_t version);
/* Returns the ZooKeeper error for an enum error. */
enum zk_error convert_error(int code);
void convert_stat(const struct node_stat *from, struct zk_stat *to);

struct jute_bytes convert_bytes(struct bytes bytes); /* never null */
struct bytes convert_jute(struct jute_bytes bytes);  /* A null buffer becomes an empty one. */

#endif
