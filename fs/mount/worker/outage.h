/* outage.h - logs when a mount begins to refuse writes and to read stale data for want of a leader, why, and when that
 * ends. All of it runs in the client thread. */
#ifndef PACT_OUTAGE_H
#define PACT_OUTAGE_H

#include "fs/mount/base/mount.h"

/* Begins as {0}. */
struct outage {
    bool connected;            /* the client's last state was CLIENT_CONNECTED; the owner sets this */
    uint64_t since_ms;         /* When writes began to wait or fail, or 0 while they are accepted. */
    uint64_t asked_ms;         /* when a replica was last asked for the reason */
    unsigned silences;         /* how many of these questions had no answer */
    enum client_outage logged; /* The stage of the outage that was logged last. */
    bool explained;            /* a replica's reason was logged */
    bool refused;              /* The replicas refuse this mount, so they are not silent. The owner sets this. */
};

/* Call it at each turn of the client. It logs at most five lines for one outage. `outage` must outlive the client. */
void outage_look(struct outage *outage, const struct mount *mount, bool has_tree);

#endif
