#include "fs/mount/worker/outage.h"

#include "fs/client/text/status_text.h"
#include "fs/mount/base/log.h"
#include "proto/os/clock.h"

enum {
    ASK_EVERY_MS = 1500, /* This exceeds the timeout of a status request, so only one is in flight. */
    SILENCES = 3         /* One request can fail while the client tries the servers that are down. */
};

static void on_status(void *arg, const struct message_status *status)
{
    struct outage *outage = arg;
    char why[NO_QUORUM_BYTES];
    if (!outage->since_ms)
        return;
    if (!status && !outage->refused && ++outage->silences == SILENCES)
        log_line("no replica answers: see whether pactd runs, and whether this host reaches it");
    if (!status || status->leader)
        return;
    no_quorum_text(status, why, sizeof why);
    log_line("there is no leader: %s%s%.*s", why, status->notice.len ? "; " : "", (int)status->notice.len,
             status->notice.len ? (const char *)status->notice.at : "");
    outage->explained = true;
}

static void log_stage(const struct outage *outage, const struct mount *mount)
{
    const char *effect = outage->logged == OUTAGE_TOLERATED ? "writes wait, and changes of names fail: "
                                                            : "writes fail with \"Read-only file system\": ";
    log_line("%s%s, so reads may be stale", mount->read_only ? "" : effect,
             outage->refused ? "the replicas refuse this mount"
                             : "no replica that has a leader and a majority answers");
}

void outage_look(struct outage *outage, const struct mount *mount, bool has_tree)
{
    struct client *client = mount->client;
    if (outage->connected && outage->since_ms) {
        log_at(LOG_INFO, "a leader answers again after %.1f s: %s", (double)(clock_ms() - outage->since_ms) / 1000,
               mount->read_only ? "reads are current" : "writes are accepted");
        *outage = (struct outage){.connected = true};
    }
    if (outage->connected || client_writable(client) != ERR_NO_QUORUM)
        return;
    const uint64_t now_ms = clock_ms();
    if (!outage->since_ms)
        outage->since_ms = now_ms;
    const bool writes_wait = !mount->read_only && client_outage(client) == OUTAGE_TOLERATED;
    const enum client_outage stage = writes_wait ? OUTAGE_TOLERATED : OUTAGE_LONG;
    if (stage > outage->logged) {
        outage->logged = stage;
        if (has_tree) /* Until then writes wait. */
            log_stage(outage, mount);
    }
    if (!outage->explained && now_ms - outage->asked_ms >= ASK_EVERY_MS) {
        outage->asked_ms = now_ms;
        client_ask(client, on_status, outage);
    }
}
