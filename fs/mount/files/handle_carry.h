/* handle_carry.h - carries open files and directories across a reload. No handler may run during these functions. */
#ifndef PACT_HANDLE_CARRY_H
#define PACT_HANDLE_CARRY_H

#include "fs/mount/base/checkpoint.h"
#include "fs/mount/base/mount.h"

/* Returns whether all handles can be exported: none is being released, and none has an unconfirmed path (origin.h).
 * It begins the missing confirmations, so commits_run must follow. */
bool handles_settle(struct mount *mount);
/* The machine of open files must be paused and idle (buffer/carry.h). */
void handles_export(struct mount *mount, struct checkpoint *checkpoint);
/* Takes the place of handles_restore, and loses nothing. The machine stays paused until files_resume. */
void handles_import(struct mount *mount, struct checkpoint *checkpoint, bool session_lives);

#endif
