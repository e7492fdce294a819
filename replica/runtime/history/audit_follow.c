#include "replica/runtime/history/audit_follow.h"

#include <utlist.h>

#include "proto/base/memory.h"
#include "replica/state/access/share.h"

struct audit_follower {
    struct audit_follower *prev, *next;
    uint64_t principal;
    struct audit_page *page;
};

int audit_follow_begin(struct replica *replica, uint64_t principal, const struct query *query,
                       struct audit_follower **follower)
{
    const struct audit_follower *other;
    uint64_t own = 0, all = 0;
    DL_FOREACH(replica->history.followers, other)
    {
        own += other->principal == principal;
        all++;
    }
    if (!share_allows(share_rank_of(replica->state, principal), own, all, LIMIT_AUDIT_FOLLOWERS))
        return ERR_TOO_MANY;
    const struct query from_now = {.at = query->at, .depth = query->depth, .moment = {state_zxid(replica->state), 0}};
    *follower = mem_new(sizeof **follower);
    (*follower)->principal = principal;
    (*follower)->page = audit_page_new(replica->state, principal, &from_now);
    audit_page_end((*follower)->page)->newest = from_now.moment.zxid;
    DL_APPEND(replica->history.followers, *follower);
    return ERR_OK;
}

void audit_follow_end(struct replica *replica, struct audit_follower *follower)
{
    if (!follower)
        return;
    DL_DELETE(replica->history.followers, follower);
    audit_page_free(follower->page);
    free(follower);
}

/* A snapshot that replaces the state skips entries. */
static void stop_at_gap(const struct replica *replica, struct audit_page *page)
{
    if (audit_page_end(page)->zxid != state_zxid(replica->state))
        audit_page_stop(page);
}

struct audit_page *audit_follow_page(const struct replica *replica, struct audit_follower *follower,
                                     const struct query *query)
{
    if (!follower || !audit_page_continues(follower->page, query))
        return NULL;
    stop_at_gap(replica, follower->page);
    return audit_page_is_full(follower->page) && audit_page_is_empty(follower->page) ? NULL : follower->page;
}

void audit_follow_applying(struct replica *replica, const struct entry *entry)
{
    struct audit_follower *follower;
    DL_FOREACH(replica->history.followers, follower)
    {
        stop_at_gap(replica, follower->page);
        audit_page_before(follower->page, replica->state, entry);
    }
}

void audit_follow_applied(struct replica *replica, const struct entry *entry, const struct result *result)
{
    struct audit_follower *follower;
    size_t count;
    DL_COUNT(replica->history.followers, follower, count);
    DL_FOREACH(replica->history.followers, follower)
    {
        const struct audit_budget budget = {LIMIT_AUDIT_FOLLOW_BYTES / count, LIMIT_AUDIT_FOLLOW_STEPS / count};
        audit_page_after(follower->page, replica->state, entry, result, &replica->changes, budget);
        audit_page_end(follower->page)->newest = entry->zxid;
    }
}
