#include "fs/client/backoff.h"

#include "proto/base/number.h"

enum { STAGE_TRIPS = 2 }; /* A stage takes one round trip, which may have grown. */

void backoff_begin_dial(struct backoff *backoff, uint64_t session_ms, uint64_t now_ms)
{
    backoff->busy_ms = number_max(number_min(session_ms / 2, BACKOFF_BUSY_MS), LINK_HANDSHAKE_MS);
    backoff->stage = DIAL_CONNECTING;
    backoff->stage_ms = now_ms;
}

/* Until it greets, a far server looks like one that hangs. Every second pass over the servers therefore waits long. */
static uint64_t stage_patience_ms(const struct backoff *backoff, const struct backoff_look *look)
{
    if (backoff->unanswered > 0 && (backoff->stage == DIAL_CONNECTED || backoff->stage == DIAL_GREETED))
        return backoff->busy_ms;
    if (backoff->stage == DIAL_GREETED)
        return LINK_HANDSHAKE_MS;
    if (look->was_refused)
        return BACKOFF_PATIENCE_MS;
    if (backoff->missed / look->servers % 2 == 1)
        return LINK_HANDSHAKE_MS;
    const uint64_t usual_ms = look->trip_ms != UINT64_MAX ? STAGE_TRIPS * look->trip_ms : 0;
    return number_min(number_max(usual_ms, BACKOFF_PATIENCE_MS), LINK_HANDSHAKE_MS);
}

bool backoff_is_overdue(struct backoff *backoff, const struct backoff_look *look, uint64_t now_ms)
{
    if (look->stage > backoff->stage) {
        backoff->stage = look->stage;
        backoff->stage_ms = now_ms;
    }
    return now_ms - backoff->stage_ms >= stage_patience_ms(backoff, look);
}

uint64_t backoff_give_up(struct backoff *backoff, uint64_t session_ms, uint32_t random)
{
    backoff->missed++;
    if (backoff->stage != DIAL_GREETED)
        return 0;
    const uint64_t grown_ms = (uint64_t)BACKOFF_PATIENCE_MS << number_min(backoff->unanswered++, 32);
    return random % (number_min(number_min(grown_ms, BACKOFF_PAUSE_MAX_MS), session_ms / BACKOFF_SESSION_SHARE) + 1);
}

void backoff_note_stall(struct backoff *backoff)
{
    backoff->unanswered++;
}

void backoff_link_up(struct backoff *backoff)
{
    backoff->missed = backoff->unanswered = 0;
}
