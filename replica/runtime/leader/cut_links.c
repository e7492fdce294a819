#include "replica/runtime/leader/cut_links.h"

#include <string.h>

#include "proto/base/number.h"
#include "proto/health.h"

/* A member that has just started may reach the leader before it reaches the others. */
enum { CUT_AFTER_REPORTS = 2000 / TICK_MS };

void cut_links_hear(const struct replica *replica, struct member *from, const struct message_status *status)
{
    uint8_t misses[sizeof from->misses] = {0};
    const bool follows = replica_leads(replica) && status->leader == replica->id;
    for (size_t i = 0; follows && i < status->member_count; i++) {
        const struct member *missed = status->members[i].reachable ? NULL : peers_find(replica, status->members[i].id);
        if (missed != NULL && missed->greeted)
            misses[missed->id] = (uint8_t)number_min(from->misses[missed->id] + 1u, CUT_AFTER_REPORTS);
    }
    memcpy(from->misses, misses, sizeof misses);
}

/* A link between two observers is never needed. */
static bool needs_link(const struct message_member *one, const struct message_member *other)
{
    return one->reachable && other->reachable && !(one->without_vote && other->without_vote);
}

void cut_links_mark(const struct replica *replica, struct message_member *members, size_t count)
{
    for (struct message_member *one = members; one < members + count; one++) {
        const struct member *reporter = peers_find(replica, one->id);
        for (struct message_member *other = members; reporter != NULL && other < members + count; other++) {
            if (reporter->misses[other->id] < CUT_AFTER_REPORTS || !needs_link(one, other))
                continue;
            id_set_add(&one->cut_links, other->id);
            id_set_add(&other->cut_links, one->id);
        }
    }
}
