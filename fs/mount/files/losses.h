/* losses.h - tells of writes that were lost: in the log, in the metrics, and at the file's next fsync.
 *
 * A shell ignores the result of a close, so a loss has to outlive its descriptor. The handover keeps such losses.
 *
 * The caller holds the lock of file.h, except for losses_totals. */
#ifndef PACT_LOSSES_H
#define PACT_LOSSES_H

#include "fs/mount/files/file.h"

struct losses *losses_new(void);
void losses_free(struct losses *losses); /* The thread of writeback.h must be stopped. */

/* Counts a loss, and has it logged soon. Beyond LIMIT_LOSS_LINES, the log gives only the number of further losses. */
void losses_log(struct mount *mount, const struct written_loss *loss);

/* Has it logged soon that mappings.h has stopped the users of a file. `users` is the end of that line. */
void losses_log_stop(struct mount *mount, const struct file *mapped, const char *users);

struct loss_totals {
    uint64_t buffers, bytes;
};
struct loss_totals losses_totals(const struct losses *losses);

/* Keeps an error for the inode, unless the code is ERR_OK. Beyond LIMIT_LOSSES, another inode's error makes room, and
 * the log says so. */
void losses_keep(struct mount *mount, fuse_ino_t ino, int code);
/* Returns and forgets that error, or returns ERR_OK. */
int losses_take(struct mount *mount, fuse_ino_t ino);
/* Returns ERR_IO if any write was lost since the last such call, and else ERR_OK. The files keep their errors. */
int losses_report_any(struct mount *mount);

#endif
