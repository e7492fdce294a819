#include "replica/runtime/http/metrics.h"

#include <inttypes.h>
#include <string.h>

#include "replica/runtime/core/clocks.h"
#include "replica/runtime/leader/tree_room.h"
#include "replica/runtime/zookeeper/zk.h"
#include "replica/zk/words.h"

/* --- Prometheus --- */

/* The two packet counts are counters. All other ZooKeeper metrics are gauges. */
static void print_zookeeper(void *arg, const char *name, double value)
{
    const bool counts = strcmp(name, "packets_received") == 0 || strcmp(name, "packets_sent") == 0;
    fprintf(arg, "# HELP %s As ZooKeeper tells it.\n# TYPE %s %s\n%s %.17g\n", name, name, counts ? "counter" : "gauge",
            name, value);
}

/* Prints one line per member, so that an alert can name the member. */
static void print_members(FILE *to, const struct message_status *status)
{
    fputs("# HELP pactfs_member_up Whether this replica reaches the member.\n# TYPE pactfs_member_up gauge\n", to);
    for (size_t i = 0; i < status->member_count; i++)
        fprintf(to, "pactfs_member_up{id=\"%" PRIu32 "\",role=\"%.*s\"} %d\n", status->members[i].id,
                (int)status->members[i].role.len, (const char *)status->members[i].role.at,
                status->members[i].reachable);
    fputs("# HELP pactfs_member_lag Entries that the member has yet to make durable.\n# TYPE pactfs_member_lag gauge\n",
          to);
    for (size_t i = 0; i < status->member_count; i++)
        if (status->members[i].lag >= 0)
            fprintf(to, "pactfs_member_lag{id=\"%" PRIu32 "\"} %" PRId64 "\n", status->members[i].id,
                    status->members[i].lag);
}

void metrics_print(const struct replica *replica, FILE *to)
{
    struct words_figures figures;
    struct message_member members[MEMBERS_MAX];
    struct message message;
    zk_figures(replica, &figures);
    status_fill(replica, members, &message);
    const struct message_status *status = &message.status;
    words_metrics(&figures, print_zookeeper, to);
    figures_gauge(to, "leads", "Whether this replica is the leader.", replica_leads(replica));
    figures_gauge(to, "serves", "Whether this replica leads or follows.", replica->serving && !replica->full);
    figures_gauge(to, "disk_full", "Whether writes wait for space on this replica's disk.", replica->full);
    figures_gauge(to, "epoch", "The leader's term.", status->epoch);
    figures_gauge(to, "state_version", "The version of the semantics in use.", status->state_version);
    figures_gauge(to, "mounts", "Mounts and other clients that this replica serves.", (double)status->mounts);
    figures_gauge(to, "log_bytes", "The log on disk.", (double)status->log_bytes);
    figures_counter(to, "elections_total", "How often this replica has begun to lead or to follow.",
                    replica->elections);
    figures_counter(to, "denied_total", "Requests and links refused as principals or ACL lists do not allow them.",
                    replica->denied);
    figures_histogram(to, "write_seconds", "From a request's place in the log until it is applied; on the leader.",
                      &replica->writes);
    figures_histogram(to, "sync_seconds", "What fdatasync of the log took.", &replica->syncs);
    figures_histogram(to, "apply_seconds", "What applying an entry took.", &replica->applies);
    tree_room_metrics(replica, to);
    print_members(to, status);
    clocks_print_metrics(replica, to);
}
