/* metrics.h - the mount's own figures, as Prometheus reads them: .pact/metrics in its root. */
#ifndef PACT_MOUNT_METRICS_H
#define PACT_MOUNT_METRICS_H

#include "fs/mount/view/mount.h"

/* `status` is the replica's latest answer, or NULL if none answers. The caller owns a reference to the result. */
struct data *metrics_text(struct mount *mount, const struct message_status *status);

#endif
