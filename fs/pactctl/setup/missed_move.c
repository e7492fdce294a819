#include "fs/pactctl/setup/missed_move.h"

#include "fs/job/runner.h"
#include "fs/pactctl/setup/inquiry.h"
#include "fs/pactctl/setup/place.h"
#include "proto/os/clock.h"

enum { CATCH_UP_MS = 3000, POLL_MS = 100 };

static void warn_of_voter(uint32_t id, struct bytes address, const char *state)
{
    fail("warning: replica %u at %.*s %s the move. If this host is a copy, keep its original off until that replica "
         "has caught up",
         id, (int)address.len, (const char *)address.at, state);
}

void missed_move_forewarn(const struct host *host, const struct membership *members, const struct member_survey *survey)
{
    for (const struct listed *member = members->list; member < members->list + members->count; member++)
        if (member->id != host->replica.id && member->vote != MEMBER_OBSERVES && !survey->has_answered[member->id])
            warn_of_voter(member->id, bytes_of_text(place_client_address(&member->place).text),
                          "does not answer, and may miss");
}

/* A status lacks the list's zxid while a link tries another address. The replica's own zxid is then a safe bound. While
 * the ensemble writes, every member is behind that bound, so a member with a link passes. */
static bool lacks_list(const struct message_status *status, const struct message_member *member)
{
    if (member->id == status->replica || member->without_vote)
        return false;
    if (status->members_zxid != 0)
        return member->zxid < status->members_zxid;
    return !member->reachable && member->zxid < status->zxid;
}

static bool all_have_list(const struct message_status *status)
{
    for (size_t i = 0; i < status->member_count; i++)
        if (lacks_list(status, &status->members[i]))
            return false;
    return status->leader != 0;
}

void missed_move_warn(const struct host *host, const char *address)
{
    struct inquiry inquiry;
    const struct message_status *status = &inquiry.status;
    for (const uint64_t until_ms = clock_boot_ms() + CATCH_UP_MS;; pause_ms(POLL_MS)) {
        inquiry_begin(&inquiry, address, &host->tool->keys, INQUIRY_MS);
        inquiry_await(&inquiry);
        if (all_have_list(status) || is_interrupted() || clock_boot_ms() > until_ms)
            break;
        inquiry_free(&inquiry);
    }
    if (status->replica == 0)
        fail("warning: %s no longer answers; check with pactctl status that all voters know of the move", address);
    for (size_t i = 0; i < status->member_count; i++)
        if (lacks_list(status, &status->members[i]))
            warn_of_voter(status->members[i].id, status->members[i].address, "has missed");
    inquiry_free(&inquiry);
}
