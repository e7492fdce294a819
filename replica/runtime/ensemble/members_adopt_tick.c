/* Ends an adoption (--adopt) that has taken effect, and warns of one that has not. */
#include "replica/runtime/ensemble/roster_internal.h"
#include "replica/runtime/leader/members_internal.h"
#include "replica/runtime/loop/pipeline.h"

enum { DONE_TICKS = 2000 / TICK_MS }; /* A leader has had the time to log what it can. */

/* A leader's first entry logs the list. Once the state has an entry of this term, its list is therefore the valid
 * one. */
static void end_override(struct replica *replica)
{
    if (state_zxid(replica->state) >> 32 != zab_epoch(replica->ensemble.zab) ||
        !zab_list_settled(replica->ensemble.zab) || pipeline_lags(replica) ||
        (replica_leads(replica) && !adopt_is_logged(replica)))
        return;
    replica->ensemble.roster->overrides = false;
    members_loaded(replica);
}

static void warn_of_own_address(struct replica *replica)
{
    struct roster *roster = replica->ensemble.roster;
    struct membership members;
    uint64_t zxid;
    if (members_logged(replica, &zxid).len == 0 || zxid == roster->warned_zxid || pipeline_lags(replica))
        return;
    members_now(replica, &members, &zxid);
    roster->warned_zxid = zxid;
    const struct listed *listed = membership_find(&members, replica->id);
    const struct listed *given = membership_find(&roster->given, replica->id);
    if (members.count > 1 && listed && given && members_names(listed, store_identity(replica->store)) &&
        !member_is_same_place(&listed->place, &given->place))
        report(REPORT_WARN,
               "--ensemble has replica %u at %s:%u:%u, but the ensemble's list has it at %s:%u:%u, and mounts are told "
               "that. If the replica has moved, start it with --adopt",
               replica->id, given->place.host, given->place.peer_port, given->place.client_port, listed->place.host,
               listed->place.peer_port, listed->place.client_port);
}

void adopt_tick(struct replica *replica)
{
    struct roster *roster = replica->ensemble.roster;
    if (!replica->serving)
        return;
    if (roster->overrides)
        end_override(replica);
    if (!roster->adopts)
        warn_of_own_address(replica);
    if (!roster->adopts || roster->overrides)
        return;
    roster->adopts = !adopt_is_logged(replica);
    if (roster->adopts && ++roster->served_ticks != DONE_TICKS)
        return;
    members_adopt_done(replica);
    if (roster->adopts)
        report(REPORT_WARN,
               "--adopt: the members are not yet those of --ensemble. That needs a leader with --adopt, and "
               "no running member outside the list (see pactctl member remove)");
}
