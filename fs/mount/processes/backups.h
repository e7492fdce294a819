/* backups.h - remembers for a moment that a process has renamed a znode of ZooKeeper's clients to a backup.
 *
 * vim, emacs and `sed -i.bak` rename a file to its backup and then put a new file at the old name. The new file must
 * inherit from the backup (op_create.backup_id), or the clients would be locked out. Thread-safe. */
#ifndef PACT_BACKUPS_H
#define PACT_BACKUPS_H

#include "fs/mount/base/mount.h"

struct backups *backups_new(void);
void backups_free(struct backups *backups);
/* These two carry the table across a reload. No handler may run meanwhile. */
struct checkpoint;
void backups_export(const struct backups *backups, struct checkpoint *checkpoint);
void backups_import(struct backups *backups, struct checkpoint *checkpoint);

/* Notes a rename that is about to be submitted, if it may make a backup. */
void backups_note(fuse_req_t req, const struct op_rename *rename);
/* Returns the znode that the caller's process has just renamed away from this name, or 0. */
uint64_t backups_find(fuse_req_t req, struct where name);

#endif
