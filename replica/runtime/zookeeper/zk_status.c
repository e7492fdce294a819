/* Reports the replica's metrics and configuration in ZooKeeper's terms. */
#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/resource.h>

#include "replica/runtime/leader/members.h"
#include "replica/runtime/leader/status.h"
#include "replica/runtime/zookeeper/zk_internal.h"
#include "replica/zk/words.h"

/* Counts the process's open files, and reads their limit. */
static void count_files(struct words_figures *figures)
{
    struct rlimit limit = {0};
    DIR *directory = opendir("/proc/self/fd");
    getrlimit(RLIMIT_NOFILE, &limit);
    figures->max_files = limit.rlim_cur;
    while (directory && readdir(directory))
        figures->open_files++;
    if (directory)
        closedir(directory);
    figures->open_files -= figures->open_files > 2 ? 3 : figures->open_files; /* ".", ".." and the directory itself */
}

static uint64_t count_ephemerals(const struct state *state)
{
    struct session_info info;
    uint64_t id = 0, count = 0;
    while (state_next_session(state, &id, &info))
        count += info.ephemerals;
    return count;
}

static uint32_t count_voters(const struct replica *replica)
{
    struct membership members;
    uint64_t zxid;
    members_now(replica, &members, &zxid);
    return (uint32_t)membership_votes(&members);
}

static bool observes(const struct replica *replica)
{
    struct membership members;
    uint64_t zxid;
    members_now(replica, &members, &zxid);
    const struct listed *own = membership_find(&members, replica->id);
    return own && own->vote == MEMBER_OBSERVES;
}

static void fill_figures(const struct replica *replica, struct words_figures *figures)
{
    struct message_member members[MEMBERS_MAX];
    struct message status;
    status_fill(replica, members, &status);
    const bool leads = replica_leads(replica);
    *figures = (struct words_figures){
        .is_serving = replica->serving && !replica->full,
        .mode = replica->ensemble.member_count == 0 ? "standalone"
                : leads                             ? "leader"
                : observes(replica)                 ? "observer"
                                                    : "follower",
        .zxid = status.status.zxid,
        .uptime_ms = status.status.uptime_ms,
        .znodes = status.status.nodes,
        .ephemerals = count_ephemerals(replica->state),
        .data_bytes = status.status.data_bytes,
        .sessions = status.status.sessions,
        .quorum_size = replica->ensemble.member_count ? count_voters(replica) : 0,
        .leader_uptime_ms = leads ? clock_ms() - replica->leader.led_ms : 0,
        .data_directory = replica->history.data_directory,
        .data_directory_bytes = status.status.log_bytes,
        .id = replica->id,
    };
    for (size_t i = 0; leads && i < status.status.member_count; i++) {
        const struct bytes role = members[i].role;
        figures->synced_followers += bytes_are(role, "follower");
        figures->learners += members[i].id != replica->id && members[i].reachable;
    }
    count_files(figures);
}

void zk_status_fill(void *arg, struct words_figures *figures)
{
    const struct zk *zk = arg;
    fill_figures(zk->replica, figures);
    figures->is_read_only = zk_is_read_only(zk);
    figures->min_timeout_ms = zk->timeout_min_ms;
    figures->max_timeout_ms = zk->timeout_max_ms;
}

void zk_figures(const struct replica *replica, struct words_figures *figures)
{
    fill_figures(replica, figures);
    if (replica->zookeeper.server)
        zk_port_count(replica->zookeeper.server->port, figures);
}

/* Writes the members in ZooKeeper's format, server.ID=HOST:PORT:PORT:participant, or nothing for a single server. The
 * ports are the replica's two, because Java's client refuses equal ones. The ports for ZooKeeper's clients are left
 * out: those of other replicas are not known here, and a client that is given none keeps its addresses. */
void zk_status_config(struct zk *zk)
{
    char *to = zk->config;
    const size_t to_len = sizeof zk->config;
    struct membership members;
    uint64_t zxid;
    size_t len = 0;
    *to = '\0';
    members_now(zk->replica, &members, &zxid);
    zk->host.config_zxid = zxid;
    if (members.count < 2)
        return;
    for (size_t i = 0; i < members.count && len < to_len; i++) {
        const struct listed *listed = &members.list[i];
        len += (size_t)snprintf(to + len, to_len - len, "server.%u=%s:%u:%u:%s\n", listed->id, listed->place.host,
                                listed->place.peer_port, listed->place.client_port,
                                listed->vote == MEMBER_VOTES ? "participant" : "observer");
    }
    if (len < to_len)
        snprintf(to + len, to_len - len, "version=%" PRIx64, zxid);
}
