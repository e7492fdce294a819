#include "proto/health.h"

#include <string.h>

#include "proto/base/number.h"

void id_set_add(struct id_set *set, uint32_t id)
{
    if (id <= LIMIT_REPLICA_ID)
        set->bits[id / 8] |= (uint8_t)(1u << id % 8);
}

bool id_set_has(const struct id_set *set, uint32_t id)
{
    return id <= LIMIT_REPLICA_ID && (set->bits[id / 8] & 1u << id % 8) != 0;
}

bool id_set_is_empty(const struct id_set *set)
{
    return memcmp(set, &(struct id_set){0}, sizeof *set) == 0;
}

/* Returns why the member takes no part in the writes, or NULL. */
static const char *find_failure(const struct message_member *member)
{
    static const char *const idle_roles[] = {"unreachable", "full", "looking", "synchronising", "learner"};
    if (bytes_are(member->role, ROLE_CONVERTED))
        return ROLE_CONVERTED;
    if (bytes_are(member->role, ROLE_UNCONVERTED))
        return ROLE_UNCONVERTED;
    if (!member->reachable && id_set_is_empty(&member->cut_links)) /* The leader reaches both ends of a cut link. */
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
    if (member->slow & MEMBER_UNLOADABLE)
        return "snapshot does not load";
    if (!id_set_is_empty(&member->cut_links))
        return "cut link";
    if (member->slow & MEMBER_SLOW_DISK)
        return "slow disk";
    if (member->slow & MEMBER_SLOW_LINKS)
        return "slow link";
    return member->slow & MEMBER_LAGS ? "lagging" : NULL;
}

static bool is_working_voter(const struct message_member *member)
{
    return !member->without_vote && find_failure(member) == NULL;
}

/* Returns how many of these voters reach each other, at most. `chosen` has a bit for each voter's index. */
static uint32_t count_connected(const struct message_member *const *voters, uint32_t chosen)
{
    for (uint32_t one = 0; one < LIMIT_REPLICAS; one++)
        for (uint32_t other = one + 1; other < LIMIT_REPLICAS; other++)
            if ((chosen >> one & chosen >> other & 1) && id_set_has(&voters[one]->cut_links, voters[other]->id))
                return (uint32_t)number_max(count_connected(voters, chosen & ~(1u << one)),
                                            count_connected(voters, chosen & ~(1u << other)));
    return (uint32_t)__builtin_popcount(chosen);
}

/* An election is certain to succeed only among voters that all reach each other. */
uint32_t status_failure_tolerance(const struct message_status *status)
{
    const struct message_member *working[LIMIT_REPLICAS];
    uint32_t voters = 0, count = 0;
    for (size_t i = 0; i < status->member_count; i++) {
        voters += !status->members[i].without_vote;
        if (is_working_voter(&status->members[i]) && count < LIMIT_REPLICAS)
            working[count++] = &status->members[i];
    }
    const uint32_t majority = voters / 2 + 1, connected = count_connected(working, (1u << count) - 1);
    return status->leader != 0 && connected > majority ? connected - majority : 0;
}

bool status_can_spare(const struct message_status *status, uint32_t id)
{
    for (size_t i = 0; i < status->member_count; i++)
        if (status->members[i].id == id && is_working_voter(&status->members[i]))
            return status_failure_tolerance(status) > 0;
    return true;
}
