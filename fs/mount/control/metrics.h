/* metrics.h - the mount's metrics in the Prometheus text format, for .pact/metrics in the mount's root. */
#ifndef PACT_MOUNT_METRICS_H
#define PACT_MOUNT_METRICS_H

#include "fs/mount/base/mount.h"

/* `status` is the replica's latest answer, or NULL if none answers. The caller owns a reference to the result. */
struct data *metrics_text(struct mount *mount, const struct message_status *status);
/* Returns the metrics of a mount that waits for its first replica. The caller frees the text. */
char *metrics_without_tree(void);

#endif
