/* control.h - the hidden .pact directory of every directory. Its files describe the directory, and hold its policy, its
 * quota and its own data. control_ino.h defines their inode numbers. */
#ifndef PACT_CONTROL_H
#define PACT_CONTROL_H

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/mount.h"

struct handle;

/* Returns the kind of the file with this name in a directory's .pact, or CONTROL_NONE. */
enum control control_named(const struct mount *mount, uint64_t id, const char *name);
/* Returns the file name of a kind, or NULL if this directory's .pact has no such file. */
const char *control_name(const struct mount *mount, uint64_t id, enum control kind);

enum { CONTROL_TEXT_BYTES = 4096 };
/* Writes the text of STAT, CHILDREN or QUOTA, which depend only on the directory's znode. Returns its length. */
size_t control_node_text(enum control kind, struct bytes policy, const struct node_stat *stat,
                         char room[CONTROL_TEXT_BYTES]);
/* Derives the attributes of a control file of this size, or of .pact itself, from its directory's. The caller sets the
 * inode number. */
void control_describe(enum control kind, const struct stat *directory, size_t size, struct stat *attr);

/* Returns ERR_OK, or ERR_NO_NODE if the directory is gone. */
int control_attr(struct mount *mount, fuse_ino_t ino, struct stat *attr);
void control_lookup(struct mount *mount, fuse_req_t req, fuse_ino_t ino);

/* Returns a control file's current content in *text; the caller owns a reference. It is empty for the kinds that need a
 * replica's answer (control_asks). */
int control_text(struct mount *mount, fuse_ino_t ino, struct data **text);
/* Returns whether part of a kind's content comes from the replica, which is asked at each open. control_asked builds
 * that content. */
bool control_asks(enum control kind);
/* `status` is NULL if no replica answers. The caller owns a reference to the result. */
struct data *control_asked(struct mount *mount, enum control kind, const struct message_status *status);

/* These serve the handles of control files. The first returns why a written text would be refused, or ERR_OK. The
 * second gives handles_restore a handle's text. */
int control_check(const struct handle *handle, const struct data *text);
bool control_reopen(struct handle *handle, struct data **text);
/* Builds the request that writes `text` to a control file. The request borrows from `room`. */
int control_request(enum control kind, uint64_t id, const struct data *text, char room[CONTROL_TEXT_BYTES],
                    struct request *request);
/* Returns the age of the copy from cache=FILE while the mount serves that copy, and -1 otherwise. */
int64_t control_cache_age_ms(const struct mount *mount);

#endif
