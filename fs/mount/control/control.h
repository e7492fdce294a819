/* control.h - the hidden .pact directory of every directory: texts about the directory, its
 * policy, quota and own data. Their inode numbers: control_ino.h. */
#ifndef PACT_CONTROL_H
#define PACT_CONTROL_H

#include "fs/mount/view/control_ino.h"
#include "fs/mount/view/mount.h"

struct handle;

/* The file of a kind in a directory's .pact, by name; CONTROL_NONE if there is none. */
enum control control_named(const struct mount *mount, uint64_t id, const char *name);
/* The kinds in order, with their names; NULL where a directory's .pact has none. */
const char *control_name(const struct mount *mount, uint64_t id, enum control kind);

enum { CONTROL_TEXT_BYTES = 4096 };
/* What a directory's znode alone says: the text of STAT, CHILDREN and QUOTA; its length. */
size_t control_node_text(enum control kind, struct bytes policy, const struct node_stat *stat,
                         char room[CONTROL_TEXT_BYTES]);
/* The attributes of a control file of this size, or of .pact itself, by those of its directory; but for the inode
 * number. */
void control_describe(enum control kind, const struct stat *directory, size_t size, struct stat *attr);

/* ERR_OK or ERR_NO_NODE: the directory is gone. */
int control_attr(struct mount *mount, fuse_ino_t ino, struct stat *attr);
void control_lookup(struct mount *mount, fuse_req_t req, fuse_ino_t ino);

/* The content of a control file now, as data (a count for the caller). Nothing if its replica is asked: control_asks.
 */
int control_text(struct mount *mount, fuse_ino_t ino, struct data **text);
/* Whether a kind's content is partly the replica's, which is asked at each open; then control_asked gives it. */
bool control_asks(enum control kind);
/* NULL: no replica answers. A count for the caller. */
struct data *control_asked(struct mount *mount, enum control kind, const struct message_status *status);

/* For the handles of control files: handle.check of one that can be written, and how handles_restore finds its text. */
int control_check(const struct handle *handle);
bool control_reopen(struct handle *handle, struct data **text);
/* The request that writes it; borrows from `room`. */
int control_request(enum control kind, uint64_t id, const struct data *text, char room[CONTROL_TEXT_BYTES],
                    struct request *request);

#endif
