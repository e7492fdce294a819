/* Says why a replica has no leader, in the log and in `pactctl status`. It repeats only what members have said of
 * themselves lately: a member that is silent may have all its data. */
#include <stdio.h>
#include <string.h>

#include "replica/runtime/ensemble/members_last_copy.h"
#include "replica/runtime/ensemble/members_switch.h"
#include "replica/runtime/ensemble/roster_internal.h"
#include "replica/runtime/leader/members_internal.h"

/* Names the members that accept our connections and never answer. Members whose list lacks this replica cannot tell it
 * so, because they do not know its address. */
static void explain_silence(const struct replica *replica, char *to, size_t to_len)
{
    char mute[5 * LIMIT_ENSEMBLE] = ""; /* Each id takes a blank and up to three digits. */
    size_t len = 0;
    for (size_t i = 0; i < replica->ensemble.member_count && len + sizeof " 255" <= sizeof mute; i++)
        if (mesh_is_mute(replica->ensemble.mesh, replica->ensemble.members[i]->id))
            len += (size_t)snprintf(mute + len, sizeof mute - len, " %u", replica->ensemble.members[i]->id);
    if (len > 0)
        snprintf(to, to_len,
                 "members that are reached and do not answer:%s. Is replica %u in their list of members, and can they "
                 "reach it where that has it?",
                 mute, replica->id);
}

/* Fills `members` with the listed voters, this replica included, sorted by id. Returns their number. */
static size_t voters_of(const struct replica *replica, struct zab_peer_status members[MEMBERS_MAX])
{
    size_t all = zab_peers(replica->ensemble.zab, members, MEMBERS_MAX - 1), count = 0;
    members[all++] = (struct zab_peer_status){.id = replica->id,
                                              .current = true,
                                              .voter = zab_voter(replica->ensemble.zab),
                                              .listed = zab_listed(replica->ensemble.zab)};
    for (size_t i = 0; i < all; i++) {
        const struct zab_peer_status member = members[i];
        size_t at = count;
        if (!member.listed)
            continue;
        for (; at > 0 && members[at - 1].id > member.id; at--)
            members[at] = members[at - 1];
        members[at] = member;
        count++;
    }
    return count;
}

/* Explains why an empty replica does not found an ensemble, unless the reason is just that members are missing. */
static bool explain_founding(const struct replica *replica, char *to, size_t to_len)
{
    const struct roster *roster = replica->ensemble.roster;
    const uint32_t caller = answers_caller(replica);
    if (roster->step == STEP_JOIN && caller != 0 && roster->received_zxid == 0)
        snprintf(to, to_len,
                 "replica %u does not found a new ensemble, since replica %u counts it as a member of one. Start it "
                 "with that "
                 "ensemble's list of members",
                 replica->id, caller);
    else if (roster->step == STEP_JOIN && roster->peers == PEERS_LOST && roster->given.count == 1)
        snprintf(to, to_len,
                 "the only member has lost its data, and founds no second cluster. Put the data back, or run "
                 "pactctl restore FILE. For an empty cluster, run pactctl leave --force and pactctl init");
    else if (roster->step == STEP_JOIN && roster->peers == PEERS_LOST)
        snprintf(to, to_len,
                 "all members have lost their data, and wait for a backup: see BACKUPS in pactfs-operations(7)");
    else if (roster->step == STEP_FOUND && roster->given.count % 2 == 0 && !replica->has_saved_members)
        snprintf(
            to, to_len,
            "a new ensemble must have 1, 3, 5 or 7 members, not %zu. With this list a replica can only be added to "
            "an ensemble",
            roster->given.count);
    return *to != '\0';
}

/* Returns true if --adopt or --recover has yet to act, so that other advice would mislead. */
static bool explain_option(const struct replica *replica, char *to, size_t to_len)
{
    const unsigned options = replica->ensemble.roster->options;
    uint64_t zxid;
    if (!(options & ASKS_ADOPT) || members_logged(replica, &zxid).len == 0)
        return options & ASKS_RECOVER;
    if (!adopt_keeps_majority(replica)) {
        snprintf(to, to_len,
                 "--adopt cannot change which members vote while nobody leads. Start the other members, and "
                 "check --ensemble. If the majority is lost for good, use --recover");
        return true;
    }
    if (!adopt_is_copy(replica))
        return false;
    const uint32_t left_out = adopt_left_out(replica);
    if (left_out != 0)
        snprintf(
            to, to_len,
            "--adopt waits: member %u runs, and the --ensemble of replica %u lacks it or has it at another address. "
            "Bring that list up to date, or stop member %u",
            left_out, replica->id, left_out);
    return true;
}

/* Explains why there is no leader. Enough members may be present and still lack votes: one that lost its data has
 * none. Giving up data is advised only if the silent members could not make a majority. */
static void explain(const struct replica *replica, char *to, size_t to_len)
{
    struct zab_peer_status members[MEMBERS_MAX];
    size_t here = 0, votes = 0, len = 0, count = voters_of(replica, members);
    char without[8 * LIMIT_REPLICAS] = "";
    if (switch_is_pending(replica) && switch_call_roll(replica, to, to_len).winner == 0)
        return;
    if (explain_option(replica, to, to_len))
        return;
    if (members_left(replica)) {
        snprintf(to, to_len, "replica %u is no longer a member of the ensemble: it can be stopped", replica->id);
        return;
    }
    if (explain_founding(replica, to, to_len))
        return;
    for (size_t i = 0; i < count; i++) {
        here += members[i].current;
        votes += members[i].current && members[i].voter;
        if (members[i].current && !members[i].voter)
            len += (size_t)snprintf(without + len, sizeof without - len, " %u", members[i].id);
    }
    if (here <= count / 2)
        explain_silence(replica, to, to_len);
    if (here <= count / 2 && *to == '\0' && replica->has_saved_members && replica->ensemble.roster->step == STEP_JOIN)
        snprintf(to, to_len, "replica %u has no data, and waits for the other members that it has saved", replica->id);
    if (here <= count / 2 || votes > count / 2 || (votes == 0 && here == count))
        return;
    const bool lost = votes + count - here <= count / 2;
    snprintf(to, to_len,
             "nobody can lead: %zu votes are needed, %zu here. Without a vote, as their data are new:%s. %s",
             count / 2 + 1, votes, without,
             votes == 0 ? "A new ensemble starts when all its members are running"
             : lost ? "If their data is lost for good, see --recover and --adopt under FAILURES in pactfs-operations(7)"
                    : "Start the members that do not answer: their state is unknown");
}

/* Reports a reason only if it is the same twice in a row, because the vote of a newly connected member is not known at
 * once. */
void status_look(struct replica *replica, bool alone)
{
    struct ensemble_part *ensemble = &replica->ensemble;
    char reason[sizeof ensemble->reason] = "";
    if (alone)
        explain(replica, reason, sizeof reason);
    bool same = strcmp(reason, ensemble->reason) == 0;
    if (*reason && same && !ensemble->noticed)
        report(REPORT_WARN, "%s", reason);
    ensemble->noticed = same;
    memcpy(ensemble->reason, reason, sizeof reason);
    snprintf(ensemble->notice, sizeof ensemble->notice, "%s", *reason ? reason : replica->clocks.notice);
    members_name_last_copies(replica, ensemble->notice, sizeof ensemble->notice);
}
