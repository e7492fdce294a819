#include "fs/mount/control/metrics.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "fs/mount/control/calls.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/files/losses.h"
#include "fs/mount/past/past.h"
#include "fs/mount/processes/fence.h"
#include "fs/mount/processes/holder.h"
#include "fs/mount/processes/owner.h"
#include "fs/mount/processes/unseen.h"
#include "proto/base/figures.h"
#include "proto/base/memory.h"

static void print_request(void *arg, const char *kind, uint64_t count)
{
    fprintf(arg, "pactfs_mount_requests_total{kind=\"%s\"} %" PRIu64 "\n", kind, count);
}

static void print_calls(FILE *to, struct calls *calls)
{
    struct histogram writes;
    figures_begin(to, "mount_requests_total", "What the kernel has asked for; it answers much from its caches.",
                  "counter");
    calls_each(calls, print_request, to);
    calls_writes(calls, &writes);
    figures_histogram(to, "mount_write_seconds", "From a program's change until the mount shows it as committed.",
                      &writes);
}

/* Returns how many entries the mount is behind. The lower half of a zxid restarts at 0 in each epoch. */
static double lag(uint64_t applied, uint64_t newest)
{
    if (newest <= applied)
        return 0;
    return (double)(newest >> 32 == applied >> 32 ? newest - applied : newest & UINT32_MAX);
}

static void print_session(FILE *to, const struct client_info *info, const struct message_status *status)
{
    figures_gauge(to, "mount_connected", "Whether the mount has a session, and a replica that carries it.",
                  info->state == CLIENT_CONNECTED);
    figures_gauge(to, "mount_session_in_doubt",
                  "Whether the session has outlasted its timeout, and is in its grace period.",
                  info->state == CLIENT_IN_DOUBT);
    figures_gauge(to, "mount_session_remaining_seconds", "Until the session ends if no replica answers.",
                  info->remaining_ms > 0 ? (double)info->remaining_ms / 1e3 : 0);
    if (status)
        figures_gauge(to, "mount_lag", "Entries that the replica has applied and the mount has not.",
                      lag(info->applied, status->zxid));
    figures_gauge(to, "mount_writes_waiting", "Changes that are sent or to be sent, and not answered.",
                  (double)info->in_flight);
}

static void print_staleness(FILE *to, struct mount *mount, const struct client_info *info)
{
    figures_gauge(to, "mount_stale", "Whether the mount hears no leader, so that reads may return older data.",
                  info->is_stale);
    figures_counter(to, "mount_stale_reads_total", "Calls that consistency=open has answered without a leader.",
                    atomic_load(&mount->stale_reads.total));
}

static void print_losses(FILE *to, struct loss_totals totals)
{
    figures_counter(to, "mount_lost_writes_total", "Buffers that were discarded without a commit.", totals.buffers);
    figures_counter(to, "mount_lost_bytes_total", "The bytes in those buffers.", totals.bytes);
}

static void print_memory(FILE *to, struct mount *mount, const struct client_info *info)
{
    struct pasts_info pasts;
    long pages = 0;
    FILE *statm = fopen("/proc/self/statm", "re");
    if (statm && fscanf(statm, "%*d %ld", &pages) != 1)
        pages = 0;
    if (statm)
        fclose(statm);
    pasts_info(mount->pasts, &pasts);
    figures_gauge(to, "mount_names", "Names of the tree that the mount has and is told of.", (double)info->names);
    figures_gauge(to, "mount_tree_bytes", "The memory that they take.", (double)info->bytes);
    figures_gauge(to, "mount_staged_bytes", "Written by programs and not committed yet.",
                  (double)atomic_load(&mount->staged_bytes));
    figures_gauge(to, "mount_past_directories", "Directories that .pact/at keeps as they were.", (double)pasts.kept);
    figures_gauge(to, "mount_past_bytes", "The memory that they take.", (double)pasts.bytes);
    figures_gauge(to, "mount_past_waiting", "Calls that wait for such a directory.", (double)pasts.waiting);
    figures_gauge(to, "mount_resident_bytes", "The memory of the process that serves the mount.",
                  (double)pages * (double)sysconf(_SC_PAGESIZE));
}

static void print_events(FILE *to, struct mount *mount)
{
    struct ghosts *ghosts = atomic_load(&mount->ghosts);
    struct ghosts_info info = {0};
    if (ghosts)
        ghosts_info(ghosts, &info);
    figures_gauge(to, "mount_events_waiting", "Other hosts' changes that watchers are still to be told of.",
                  (double)info.pending);
    figures_counter(to, "mount_events_total", "Other hosts' changes that watchers were told of.", info.done);
    figures_counter(to, "mount_events_failed_total", "Changes that they could not be told of.", info.failed);
    figures_counter(to, "mount_events_overflows_total", "How often there were too many to tell each.", info.overflows);
}

char *metrics_without_tree(void)
{
    char *text = NULL;
    size_t len = 0;
    FILE *to = mem_check(open_memstream(&text, &len));
    print_session(to, &(struct client_info){.state = CLIENT_CONNECTING}, NULL);
    print_losses(to, (struct loss_totals){0});
    fclose(to);
    return mem_check(text);
}

struct data *metrics_text(struct mount *mount, const struct message_status *status)
{
    char *text = NULL;
    size_t len = 0;
    struct client_info info;
    FILE *to = mem_check(open_memstream(&text, &len));
    mount_info(mount, &info);
    print_session(to, &info, status);
    print_staleness(to, mount, &info);
    print_calls(to, mount->calls);
    print_losses(to, losses_totals(mount->losses));
    print_memory(to, mount, &info);
    print_events(to, mount);
    figures_gauge(to, "mount_owned", "Ephemerals that end with a process here.", (double)owners_count(mount));
    figures_gauge(to, "mount_holders", "Processes here that hold a lock or own an ephemeral.",
                  (double)holders_count(mount));
    figures_gauge(to, "mount_fenced", "Processes that lost one with a session, and can change nothing.",
                  (double)fence_count(mount));
    figures_counter(to, "mount_unseen_calls_total", "Calls with weaker guarantees, because /proc hides their caller.",
                    unseen_count());
    fclose(to);
    struct data *data = data_new(text, len);
    free(text);
    return data;
}
