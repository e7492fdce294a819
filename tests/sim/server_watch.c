/* Reports a replica's roles, deliveries and states to the checks. A starting replica applies its whole log before it
 * knows how much of the log is committed. An entry therefore counts as delivered once it is both applied and
 * committed. */
#include "tests/sim/server_internal.h"

#include "replica/runtime/ensemble/ensemble.h"
#include "replica/runtime/ensemble/start.h"
#include "replica/runtime/leader/predict.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/runtime/mounts/views.h"
#include "tests/sim/faults.h"
#include "tests/sim/wrap.h"
#include "tests/support/error_name.h"

WRAP(zab_new);
WRAP(zab_step);
WRAP(start_over);
WRAP(peers_untell);
WRAP(predict_result);
WRAP(views_await);

static void deliver_up_to(struct server *server, uint64_t zxid)
{
    const struct items *log = &server->log;
    server->durable = store_durable_zxid(server->replica->store);
    if (zxid > server->delivered && zxid > server->durable && !server->has_stalled)
        violated(server->cluster, "Durability", "replica %u delivers %llx, but has durably only %llx", server->id,
                 (unsigned long long)zxid, (unsigned long long)server->durable);
    if (server->delivered < log->floor)
        server->delivered = log->floor; /* A snapshot stands for these entries. */
    for (size_t i = items_after(log, server->delivered); i < log->count && log->list[i]->zxid <= zxid; i++) {
        check_commits(server->cluster, server->id, server->delivered, log->list[i]);
        server->delivered = log->list[i]->zxid;
    }
}

static void on_applied(struct replica *replica, const struct entry *entry, const struct result *result)
{
    struct server *server = server_running();
    if (!server->dead) {
        deliver_up_to(server, entry->zxid);
        check_applied(server->cluster, server->id, entry->zxid, state_digest(replica->state), result);
        contract_applied(server, entry);
    }
    server->applied(replica, entry, result);
    if (server->cluster->apply_us != 0 && !server->cluster->healed)
        process_block(&server->process, server->cluster->apply_us);
}

void watch_begin(struct server *server)
{
    server->applied = server->replica->applied;
    server->replica->applied = on_applied;
    server->voter = store_epochs(server->replica->store).voter;
    server->delivered = server->log.floor;
    server->loaded = state_zxid(server->replica->state);
    server->unchecked = true;
    server->losses = 0;
    contract_begin(server);
}

void watch_turn(struct server *server)
{
    log_follow(server);
    space_watch(server);
    deliver_up_to(server, pipeline_applied(server->replica));
    if (!server->unchecked || !replica_is_committed(server->replica))
        return;
    server->unchecked = false;
    check_loaded(server->cluster, server->id, server->replica->state);
}

/* The runtime calls this when a snapshot from the leader has taken the place of its state. */
void __wrap_start_over(struct replica *replica)
{
    struct server *server = server_running();
    __real_start_over(replica);
    log_follow(server);
    server->cluster->outcome->counts.snapshots++;
    server->delivered = server->loaded = state_zxid(replica->state);
    check_loaded(server->cluster, server->id, replica->state);
}

struct zab *__wrap_zab_new(const struct zab_options *options, uint64_t now_ms)
{
    const struct server *server = server_running();
    struct zab_options own = *options;
    own.counter_last = server->cluster->counter_last;
    if (server->cluster->timing.ping_ms)
        own.timing = server->cluster->timing;
    if (PLANTED(WIPED_VOTER) && server->damaged)
        own.epochs.voter = true;
    return __real_zab_new(&own, now_ms);
}

/* The runtime calls this first when it takes a role, which it cannot do if storing the epoch fails. Before it serves
 * clients, it applies what Zab has committed, so those entries count as delivered. */
void __wrap_peers_untell(struct replica *replica)
{
    struct server *server = server_running();
    const struct role *role = &server->role;
    __real_peers_untell(replica);
    if (server->dead || !replica->serving)
        return;
    if (store_epochs(replica->store).current != role->epoch)
        violated(server->cluster, "Epochs", "replica %u serves in epoch %u, which it has not saved", server->id,
                 role->epoch);
    if (role->leads)
        check_leads(server->cluster, server->id, role->epoch, role->last, role->committed);
    else
        check_follows(server->cluster, server->id, role->epoch, role->committed);
}

enum prediction __wrap_predict_result(struct replica *replica, const struct live_session *session,
                                      const struct request *request, size_t len, struct op_result *result)
{
    const struct server *server = server_running();
    const enum prediction prediction = __real_predict_result(replica, session, request, len, result);
    server->cluster->outcome->counts.postponed += prediction == PREDICT_LATER;
    if (prediction == PREDICT_RESULT && !server->dead)
        check_predicts(server->cluster, server->id, zab_epoch(replica->ensemble.zab), state_zxid(replica->state));
    return prediction;
}

/* If the entry were lost with the term, the mount would wait until somebody writes again. */
void __wrap_views_await(struct replica *replica, struct attachment *attachment, uint64_t zxid)
{
    const struct server *server = server_running();
    if (!server->dead && replica_leads(replica) && zxid > zab_committed(replica->ensemble.zab))
        violated(server->cluster, "Sync", "replica %u makes a mount wait for %llx, which is not committed", server->id,
                 (unsigned long long)zxid);
    __real_views_await(replica, attachment, zxid);
}

static void see_install(struct server *server, uint64_t zxid)
{
    const struct replica *replica = server->replica;
    const struct attachment *lists[] = {replica->mounts.attachments, replica->mounts.idle};
    for (size_t i = 0; i < 2; i++)
        for (const struct attachment *each = lists[i]; each; each = each->next)
            server->cluster->outcome->counts.overtaken_readers += each->subscriber != NULL;
    if (zxid < store_last_zxid(replica->store))
        violated(server->cluster, "Log", "replica %u is to install a snapshot of %llx, but its log ends at %llx",
                 server->id, (unsigned long long)zxid, (unsigned long long)store_last_zxid(replica->store));
}

static void see_action(struct server *server, const struct zab *zab, const struct zab_action *action)
{
    struct cluster *cluster = server->cluster;
    note(cluster, 'A', action->kind, (uint64_t)action->peer << 48 ^ action->zxid);
    faults_at_action(server, action);
    if (zab_role(zab) != ZAB_FOLLOWING)
        server->initial_history = 0;
    if (action->kind == ZAB_ROLE && action->role != ZAB_LOOKING)
        server->role = (struct role){action->role == ZAB_LEADING, action->epoch, zab_last(zab), zab_committed(zab)};
    else if (action->kind == ZAB_FATAL)
        violated(cluster, "Fatal", "zab of replica %u cannot go on: %s", server->id, error_name(action->code));
    else if (action->kind == ZAB_INSTALL_SNAPSHOT)
        see_install(server, action->zxid);
    else if (action->kind == ZAB_SEND && action->message.kind == ZAB_ACK_EPOCH)
        faults_at_promise(cluster, server->index, action->peer - 1);
    else if (action->kind == ZAB_FEED && action->snapshot)
        faults_at_snapshot(cluster, server->index, action->peer - 1);
    else if (action->kind == ZAB_TRUNCATE && action->zxid < server->loaded)
        server->unchecked = true; /* The replica reads its state from the disk again. */
}

void __wrap_zab_step(struct zab *zab, const struct zab_event *event, struct zab_update *update)
{
    struct server *server = server_running();
    size_t next = update->count;
    if (event->kind == ZAB_RECEIVE && event->message->kind == ZAB_NEW_LEADER && event->peer == zab_leader(zab))
        server->initial_history = event->message->zxid;
    if (zab_committed(zab) <= zab_durable(zab))
        server->has_stalled = log_sync_ms(&server->replica->log_sync) >= SLOWER_MS;
    if (event->kind == ZAB_WITHDRAWN && event->zxid < state_zxid(server->replica->state)) {
        trace(server->cluster, "replica %u loses entries that it has applied", server->id);
        server->delivered = server->loaded = event->zxid;
        server->unchecked = true;
    }
    if (event->kind == ZAB_WITHDRAWN && zab_role(zab) == ZAB_LEADING)
        server->cluster->outcome->counts.full_leaders += event->zxid > state_zxid(server->replica->state);
    contract_step(server, event, update, __real_zab_step);
    for (; next < update->count && !server->dead; next++)
        see_action(server, zab, &update->list[next]);
    if (server->cluster->outcome->failed) /* An assertion of the runtime would hide the violation. */
        update->count = 0;
}
