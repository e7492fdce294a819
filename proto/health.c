#include "proto/health.h"

/* Returns why the member takes no part in the writes, or NULL. */
static const char *find_failure(const struct message_member *member)
{
    static const char *const idle_roles[] = {"unreachable", "full", "looking", "synchronising", "learner"};
    if (bytes_are(member->role, ROLE_CONVERTED))
        return ROLE_CONVERTED;
    if (bytes_are(member->role, ROLE_UNCONVERTED))
        return ROLE_UNCONVERTED;
    if (!member->reachable)
        return "unreachable";
    if (bytes_are(member->role, "leader") || bytes_are(member->role, "follower") || bytes_are(member->role, "observer"))
        return member->slow & MEMBER_STALLED ? "stalled" : NULL;
    for (size_t i = 0; i < sizeof idle_roles / sizeof *idle_roles; i++)
        if (bytes_are(member->role, idle_roles[i]))
            return idle_roles[i];
    return "unknown";
}

const char *member_problem(const struct message_member *member)
{
    const char *failure = find_failure(member);
    if (failure != NULL)
        return failure;
    if (member->slow & MEMBER_SLOW_DISK)
        return "slow disk";
    if (member->slow & MEMBER_SLOW_LINKS)
        return "slow link";
    return member->slow & MEMBER_LAGS ? "lagging" : NULL;
}

uint32_t status_failure_tolerance(const struct message_status *status)
{
    uint32_t voters = 0, working = 0;
    for (size_t i = 0; i < status->member_count; i++) {
        if (status->members[i].without_vote)
            continue;
        voters++;
        working += find_failure(&status->members[i]) == NULL;
    }
    const uint32_t majority = voters / 2 + 1;
    return status->leader != 0 && working > majority ? working - majority : 0;
}
