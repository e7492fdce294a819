#include "replica/runtime/loop/intake.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/runtime/loop/runtime.h"

/* Each request counts for so much more than its size, which bounds the number of small requests too. */
enum { OVERHEAD_BYTES = LIMIT_IN_FLIGHT_BYTES / (LIMIT_LINK_QUEUE_MESSAGES / 2) };

struct held_request {
    struct held_request *prev, *next;
    struct peer_forward forward; /* It borrows from `bytes`. */
    uint8_t bytes[];
};

static size_t cost_of(const struct peer_forward *request)
{
    return request->request.len + OVERHEAD_BYTES;
}

struct intake intake_new(void)
{
    return (struct intake){.flight_limit = LIMIT_IN_FLIGHT_BYTES,
                           .held_limit = LIMIT_HELD_BYTES,
                           .pace = pace_new(INTAKE_WINDOW_BYTES, LIMIT_IN_FLIGHT_BYTES)};
}

struct intake_lane intake_lane_new(const struct intake *intake, const struct intake_calls *calls, void *owner)
{
    return (struct intake_lane){.calls = calls, .owner = owner, .generation = intake->generation};
}

/* --- the line --- */

/* Most lanes belong at the end, so the search begins there. */
static void join_line(struct intake *intake, struct intake_lane *lane)
{
    struct intake_lane *before = intake->line ? intake->line->prev : NULL;
    lane->finish = number_max(lane->finish, intake->virtual_bytes) + cost_of(&lane->held->forward);
    while (before && before->finish > lane->finish)
        before = before == intake->line ? NULL : before->prev;
    DL_APPEND_ELEM(intake->line, before, lane);
    intake->waiting++;
}

static void hold_request(struct intake *intake, struct intake_lane *lane, const struct peer_forward *request)
{
    struct held_request *held = mem_alloc(sizeof *held + request->request.len);
    held->forward = *request;
    held->forward.request.at = held->bytes;
    if (request->request.len > 0)
        memcpy(held->bytes, request->request.at, request->request.len);
    DL_APPEND(lane->held, held);
    intake->held_bytes += cost_of(request);
    if (lane->held == held)
        join_line(intake, lane);
}

/* Takes the lane's first request, which the caller frees. The lane is then out of the line if it is empty. */
static struct held_request *take_held(struct intake *intake, struct intake_lane *lane)
{
    struct held_request *held = lane->held;
    DL_DELETE(lane->held, held);
    intake->held_bytes -= cost_of(&held->forward);
    if (!lane->held) {
        DL_DELETE(intake->line, lane);
        intake->waiting--;
    }
    return held;
}

/* --- forgetting --- */

void intake_leave(struct intake *intake, struct intake_lane *lane)
{
    while (lane->held)
        free(take_held(intake, lane));
    if (lane->generation == intake->generation)
        intake->flight_bytes -= lane->flight_bytes;
    if (intake->sample.lane == lane)
        intake->sample.lane = NULL;
    *lane = intake_lane_new(intake, lane->calls, lane->owner);
}

void intake_forget(struct intake *intake)
{
    while (intake->line)
        free(take_held(intake, intake->line));
    assert(intake->waiting == 0 && intake->held_bytes == 0);
    intake->generation++;
    intake->flight_bytes = 0;
    intake->sample.lane = NULL;
}

static void catch_up_lane(struct intake *intake, struct intake_lane *lane)
{
    if (lane->generation == intake->generation)
        return;
    intake_leave(intake, lane);
    lane->state = LANE_HAS_ASKED;
}

/* --- sending --- */

static bool has_room_for(const struct replica *replica, const struct peer_forward *request)
{
    const struct intake *intake = &replica->intake;
    const size_t window_bytes =
        request->request.len <= INTAKE_SMALL_BYTES ? intake->flight_limit : intake->pace.window_bytes;
    return intake->flight_bytes < window_bytes && peers_have_room(replica);
}

/* Submitting may apply entries, so the lane must be in order before. */
static void let_go(struct replica *replica, struct intake_lane *lane, const struct peer_forward *request)
{
    struct intake *intake = &replica->intake;
    if (intake->flight_bytes == 0)
        pace_resume(&intake->pace, clock_ms());
    lane->sent = request->number;
    lane->flight_bytes += cost_of(request);
    intake->flight_bytes += cost_of(request);
    if (!intake->sample.lane) {
        intake->sample.lane = lane;
        intake->sample.number = request->number;
        intake->sample.sent_ms = clock_ms();
        intake->sample.flight_bytes = intake->flight_bytes;
    }
    lane->calls->submit(replica, lane, request);
}

void intake_run(struct replica *replica)
{
    struct intake *intake = &replica->intake;
    while (intake->line && replica->serving && has_room_for(replica, &intake->line->held->forward)) {
        struct intake_lane *lane = intake->line;
        intake->virtual_bytes += cost_of(&lane->held->forward) / intake->waiting + 1;
        struct held_request *held = take_held(intake, lane);
        if (lane->held) {
            DL_DELETE(intake->line, lane);
            intake->waiting--;
            join_line(intake, lane);
        }
        let_go(replica, lane, &held->forward);
        free(held);
    }
}

/* While earlier requests are in flight, the client would send those again too. */
static void ask_if_empty(struct replica *replica, struct intake_lane *lane)
{
    if (lane->state != LANE_LACKS || lane->held || lane->flight_bytes > 0)
        return;
    lane->state = LANE_HAS_ASKED;
    lane->calls->resend(replica, lane);
}

static void note_lack(struct replica *replica, struct intake_lane *lane)
{
    if (lane->state == LANE_IN_ORDER)
        lane->state = LANE_LACKS;
    ask_if_empty(replica, lane);
}

void intake_offer(struct replica *replica, struct intake_lane *lane, const struct peer_forward *request)
{
    struct intake *intake = &replica->intake;
    struct session_info info;
    if (!replica->serving || replica->full || !state_session(replica->state, request->session, &info) ||
        request->number <= info.last_number)
        return;
    catch_up_lane(intake, lane);
    if (request->number == info.last_number + 1) { /* Whatever the lane has is void, or is about to come again. */
        intake_leave(intake, lane);
    } else if (request->number != lane->accepted + 1 ||
               (lane->held && intake->held_bytes + cost_of(request) > intake->held_limit)) {
        if (request->number > lane->accepted)
            note_lack(replica, lane);
        return;
    }
    lane->accepted = request->number;
    lane->state = LANE_IN_ORDER;
    if (!intake->line && has_room_for(replica, request))
        let_go(replica, lane, request);
    else
        hold_request(intake, lane, request);
}

/* The sizes of the requests in flight are not kept, so each applied one takes an equal share away. */
void intake_applied(struct replica *replica, struct intake_lane *lane, uint64_t number)
{
    struct intake *intake = &replica->intake;
    catch_up_lane(intake, lane);
    /* The client may have sent a held request to another replica before.
     * NOLINTNEXTLINE(clang-analyzer-unix.Malloc): take_held has removed the freed request from the list. */
    while (lane->held && lane->held->forward.number <= number)
        free(take_held(intake, lane));
    const size_t bytes = lane->flight_bytes / (size_t)(lane->sent > number ? lane->sent - number + 1 : 1);
    lane->flight_bytes -= bytes;
    intake->flight_bytes -= bytes;
    if (intake->sample.lane == lane && intake->sample.number <= number) {
        pace_measure(&intake->pace, clock_ms(), clock_ms() - intake->sample.sent_ms, intake->sample.flight_bytes);
        intake->sample.lane = NULL;
    }
    ask_if_empty(replica, lane);
}
