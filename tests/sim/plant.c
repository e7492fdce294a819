/* The planted bugs of the runtime. Each wrapper does what the product does unless its bug is planted. */
#include "tests/sim/plant.h"

#include "fs/mount/buffer/plant.h"
#include "replica/runtime/ensemble/start.h"
#include "replica/runtime/leader/leader_query.h"
#include "replica/runtime/leader/submit.h"
#include "replica/runtime/loop/attachment.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/runtime/mounts/attach.h"
#include "replica/runtime/zookeeper/zk.h"
#include "replica/view/leaving.h"
#include "replica/view/plant_view.h"
#include "replica/zk/lease.h"
#include "tests/sim/wrap.h"

enum sim_bug sim_planted;
enum view_bug view_planted;
enum written_bug written_planted;

WRAP(intake_offer);
WRAP(submit_request);
WRAP(session_table_number);
WRAP(session_table_withdraw);
WRAP(session_table_pass_time);
WRAP(session_table_hear_all);
WRAP(session_table_heard);
WRAP(leader_query_heartbeat);
WRAP(leader_query_level);
WRAP(leader_queries_ask);
WRAP(zab_shown);
WRAP(zk_lease_lets_send);
WRAP(zk_lease_ends_connection);
WRAP(zk_stand_in);
WRAP(attach_send_away);
WRAP(attach_request);
WRAP(attach_withdrawn);
WRAP(pipeline_retry);
WRAP(start_release_state);
WRAP(leaving_take_listed);
WRAP(view_write_change);
WRAP(view_write_passage);
WRAP(view_write_file);
WRAP(view_write_node);

/* --- the numbers of requests --- */

/* Both the intake and the leader look for gaps, so the bug must pass both. */
void __wrap_intake_offer(struct replica *replica, struct intake_lane *lane, const struct peer_forward *request)
{
    if (PLANTED(GAP_PROPOSED) && request->number > lane->accepted)
        lane->accepted = request->number - 1;
    __real_intake_offer(replica, lane, request);
}

int __wrap_submit_request(struct replica *replica, const struct peer_forward *request, struct attachment *attachment,
                          uint32_t peer)
{
    struct live_session *session = session_table_find(&replica->session_table, request->session);
    if (session && (request->number <= session->number ? PLANTED(DUPLICATES_PROPOSED) : PLANTED(GAP_PROPOSED)))
        session->number = request->number - 1;
    return __real_submit_request(replica, request, attachment, peer);
}

/* Only sessions for which this replica has never proposed anything get their numbers from the state. */
static void number_new_sessions(struct session_table *table, const struct state *state)
{
    struct session_info info;
    for (struct live_session *session = table->sessions; session; session = session->hh.next)
        if (state_session(state, session->id, &info) && session->number == 0)
            session->number = info.last_number;
}

void __wrap_session_table_number(struct session_table *table, const struct state *state)
{
    (PLANTED(NUMBERS_SURVIVE_TERM) ? number_new_sessions : __real_session_table_number)(table, state);
}

void __wrap_session_table_withdraw(struct session_table *table, const struct state *state)
{
    (PLANTED(NUMBERS_SURVIVE_TERM) ? number_new_sessions : __real_session_table_withdraw)(table, state);
}

void __wrap_attach_withdrawn(struct replica *replica, uint64_t zxid)
{
    __real_attach_withdrawn(replica, zxid);
    if (PLANTED(NUMBERS_RESET_WHEN_FULL))
        session_table_withdraw(&replica->session_table, replica->state);
}

bool __wrap_pipeline_retry(struct replica *replica, uint64_t now_ms)
{
    const bool has_space = __real_pipeline_retry(replica, now_ms);
    if (has_space && PLANTED(NUMBERS_RESET_WHEN_FULL))
        replica->leader.taking_over = false;
    return has_space;
}

/* --- the lives of sessions --- */

void __wrap_session_table_pass_time(struct session_table *table, uint64_t now_ms)
{
    __real_session_table_pass_time(table, now_ms);
    if (PLANTED(LEASE_BY_WALL_CLOCK))
        table->now_ms = (uint64_t)clock_wall_ns() / 1000000;
}

void __wrap_session_table_hear_all(struct session_table *table)
{
    __real_session_table_hear_all(table);
    for (struct live_session *session = table->sessions; session && PLANTED(NO_GRACE); session = session->hh.next)
        session->heard -= session->timeout_ms * 3 / 4;
}

void __wrap_session_table_heard(struct session_table *table, struct live_session *session)
{
    if (!PLANTED(HEARTBEAT_NOT_HEARD))
        __real_session_table_heard(table, session);
}

void __wrap_leader_query_heartbeat(struct replica *replica, struct attachment *attachment,
                                   const struct message_heartbeat *heartbeat)
{
    __real_leader_query_heartbeat(replica, attachment, heartbeat);
    if (PLANTED(HEARTBEAT_WITHOUT_QUORUM) || (PLANTED(LEADER_ACKS_ALONE) && replica_leads(replica)))
        attachment_send(replica, attachment, &(struct message){.kind = MESSAGE_HEARTBEAT_ACK, .heartbeat = *heartbeat});
}

/* A replica that answers heartbeats by itself sees no need to send its mounts to one that has a leader. */
void __wrap_attach_send_away(struct replica *replica)
{
    if (!PLANTED(HEARTBEAT_WITHOUT_QUORUM) || !replica_is_alone(replica, clock_ms()) ||
        replica->ensemble.install.peer || !replica_is_committed(replica))
        __real_attach_send_away(replica);
}

bool __wrap_zk_lease_lets_send(const struct zk_lease *lease, uint64_t now_ms)
{
    return PLANTED(NO_LEASE) || __real_zk_lease_lets_send(lease, now_ms);
}

bool __wrap_zk_lease_ends_connection(const struct zk_lease *lease, uint64_t now_ms)
{
    return !PLANTED(NO_LEASE) && __real_zk_lease_ends_connection(lease, now_ms);
}

void __wrap_zk_stand_in(struct replica *replica)
{
    if (!PLANTED(NO_STAND_IN))
        __real_zk_stand_in(replica);
}

/* --- what mounts are shown --- */

void __wrap_leader_queries_ask(struct replica *replica)
{
    __real_leader_queries_ask(replica);
    if (PLANTED(BARRIER_WITHOUT_QUORUM) && replica_leads(replica))
        leader_queries_led(replica, replica->leader.queries.last_token, zab_committed(replica->ensemble.zab));
}

uint64_t __wrap_zab_shown(const struct zab *zab)
{
    return PLANTED(PREDICTED_BEHIND) ? zab_committed(zab) : __real_zab_shown(zab);
}

void __wrap_leader_query_level(struct replica *replica, struct attachment *attachment, uint64_t id,
                               leader_query_answer *answer)
{
    if (PLANTED(ATTACHED_BEHIND) && attachment->state == ASKING && attachment->asked.session)
        answer(replica, attachment, id, pipeline_applied(replica));
    else
        __real_leader_query_level(replica, attachment, id, answer);
}

void __wrap_attach_request(struct replica *replica, struct attachment *attachment, const struct message_attach *attach)
{
    struct message_attach heard = *attach;
    if (PLANTED(ATTACHED_BEHIND))
        heard.stamp_ns = (int64_t)(heard.applied = heard.seen = 0);
    __real_attach_request(replica, attachment, &heard);
}

/* At the first chunk there is no loader yet. */
void __wrap_start_release_state(struct replica *replica)
{
    if (!PLANTED(READERS_SURVIVE_SNAPSHOT) || !replica->ensemble.install.loader)
        __real_start_release_state(replica);
}

/* --- the records of views --- */

void __wrap_leaving_take_listed(const struct leaving *leaving, struct node *directory)
{
    __real_leaving_take_listed(PLANTED(CROSSED_LISTING) ? NULL : leaving, directory);
}

void __wrap_view_write_change(struct view_bytes *to, const struct change *change)
{
    if (PLANTED(CHANGE_TOLD_TWICE) && change->kind == CHANGE_DELETE)
        __real_view_write_change(to, change);
    if (!PLANTED(CHANGE_NOT_TOLD) || change->kind != CHANGE_ATTR)
        __real_view_write_change(to, change);
}

/* The neighbour comes as a change of a lock, of which a view keeps nothing. So only the wire shows it. */
void __wrap_view_write_passage(struct view_bytes *to, const struct node *directory)
{
    const struct node *neighbour = node_next_sibling(directory);
    __real_view_write_passage(to, directory);
    if (PLANTED(SIBLINGS_SHOWN) && neighbour)
        __real_view_write_change(to, &(struct change){.kind = CHANGE_LOCK, .name = (char *)node_name(neighbour).at});
}

void __wrap_view_write_file(struct view_bytes *to, const struct node *file, const struct view_form *form)
{
    struct view_form shown = *form;
    shown.withheld &= !PLANTED(CONTENT_NOT_WITHHELD);
    __real_view_write_file(to, file, &shown);
}

void __wrap_view_write_node(struct view_bytes *to, const struct node *node, enum view_content content,
                            const struct data *before)
{
    const bool partial = content == VIEW_KEPT || content == VIEW_PATCHED;
    __real_view_write_node(to, node, PLANTED(ALWAYS_WHOLE) && partial ? VIEW_WHOLE : content, before);
}
