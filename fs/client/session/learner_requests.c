#include "fs/client/session/learner_requests.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"

void requests_init(struct requests *requests)
{
    *requests =
        (struct requests){.pace = pace_new((size_t)LIMIT_DRAFT_WINDOW * DRAFT_PART_BYTES, LIMIT_DRAFT_FLIGHT_BYTES)};
}

bool requests_have_room(const struct requests *requests, const struct bytes *list, size_t count)
{
    size_t bytes = requests->unsent_bytes;
    for (size_t i = 0; i < count; i++)
        bytes += list[i].len;
    return requests->unsent_count - requests->unsent_parts < LIMIT_UNSENT && bytes <= LIMIT_UNSENT_BYTES;
}

static struct pending *append(struct requests *requests, struct bytes request, uint64_t deadline_ms)
{
    struct pending *pending = mem_new(sizeof *pending);
    pending->request = (struct bytes){mem_copy(request.at, request.len), request.len};
    pending->deadline_ms = deadline_ms;
    pending->previous = requests->last;
    if (requests->last != NULL)
        requests->last->next = pending;
    else
        requests->first = pending;
    requests->last = pending;
    return pending;
}

struct pending *requests_add(struct requests *requests, const struct bytes *list, size_t count, uint64_t deadline_ms)
{
    requests->last_ticket++;
    for (size_t i = 0; i < count; i++) {
        struct pending *pending = append(requests, list[i], deadline_ms);
        pending->ticket = requests->last_ticket;
        pending->part = i + 1 < count;
        if (requests->unsent == NULL)
            requests->unsent = pending;
        requests->unsent_count++;
        requests->unsent_parts += pending->part;
        requests->unsent_bytes += list[i].len;
    }
    requests->last->has_parts = count > 1;
    return requests->last;
}

void requests_restore(struct requests *requests, struct bytes request, uint64_t tag, const struct author *author)
{
    assert(requests->unsent == NULL);
    struct pending *pending = append(requests, request, UINT64_MAX);
    pending->number = ++requests->last_number;
    pending->tag = tag;
    pending->author = *author;
    pending->abandoned = request.len == 0;
    requests->sent_count++;
    requests->sent_bytes += request.len;
}

void requests_let_overtake(struct requests *requests, struct pending *pending)
{
    assert(pending->number == 0 && !pending->part && !pending->has_parts);
    pending->overtakes = true;
    requests->unsent_overtaking++;
}

static void take_out(struct requests *requests, const struct pending *pending)
{
    *(pending->previous != NULL ? &pending->previous->next : &requests->first) = pending->next;
    *(pending->next != NULL ? &pending->next->previous : &requests->last) = pending->previous;
}

/* Moves the first request that may overtake in front of all that have no number. It takes the deadline of that place,
 * so the deadlines stay in the order of the list. Returns NULL if there is no such request. */
static struct pending *overtake(struct requests *requests)
{
    struct pending *passed = requests->unsent, *pending = passed;
    if (requests->unsent_overtaking == 0)
        return NULL;
    while (!pending->overtakes)
        pending = pending->next;
    take_out(requests, pending);
    pending->previous = passed->previous;
    pending->next = passed;
    *(passed->previous != NULL ? &passed->previous->next : &requests->first) = pending;
    passed->previous = requests->unsent = pending;
    pending->deadline_ms = passed->deadline_ms;
    return pending;
}

struct pending *requests_send_next(struct requests *requests, uint64_t now_ms)
{
    if (requests->sent_parts == 0)
        pace_resume(&requests->pace, now_ms);
    struct pending *pending = requests->unsent;
    if (pending == NULL || requests->sent_count >= LIMIT_IN_FLIGHT)
        return NULL;
    if (pending->part && requests->sent_parts * DRAFT_PART_BYTES >= requests->pace.window_bytes)
        pending = overtake(requests);
    if (pending == NULL)
        return NULL;
    /* A request larger than the room for bytes goes alone. */
    if (requests->sent_count > 0 && requests->sent_bytes + pending->request.len > LIMIT_IN_FLIGHT_BYTES)
        return NULL;
    requests->unsent = pending->next;
    requests->unsent_count--;
    requests->unsent_bytes -= pending->request.len;
    requests->sent_count++;
    requests->sent_bytes += pending->request.len;
    requests->sent_parts += pending->part;
    requests->unsent_parts -= pending->part;
    requests->unsent_overtaking -= pending->overtakes;
    requests->drafting = pending->part || (requests->drafting && pending->overtakes);
    pending->number = ++requests->last_number;
    pending->sent_ms = now_ms;
    pending->flight_parts = requests->sent_parts;
    return pending;
}

uint64_t requests_awaited(const struct requests *requests, uint64_t number)
{
    const struct pending *pending = requests->first;
    while (pending != NULL && pending->abandoned && !pending->late)
        pending = pending->next;
    return pending != NULL && pending->number != 0 && pending->number < number ? pending->number : number;
}

void requests_abandon(struct requests *requests, struct pending *pending)
{
    assert(pending->number != 0 && !pending->abandoned);
    requests->sent_bytes -= pending->request.len;
    free((void *)pending->request.at);
    pending->request = (struct bytes){NULL, 0};
    pending->abandoned = true;
}

void requests_remove(struct requests *requests, struct pending *pending)
{
    if (pending->number != 0) {
        requests->sent_count--;
        requests->sent_parts -= pending->part;
        requests->sent_bytes -= pending->request.len;
    } else {
        requests->unsent_count--;
        requests->unsent_parts -= pending->part;
        requests->unsent_overtaking -= pending->overtakes;
        requests->unsent_bytes -= pending->request.len;
    }
    if (requests->unsent == pending)
        requests->unsent = pending->next;
    take_out(requests, pending);
    data_unref(pending->body);
    free((void *)pending->request.at);
    free(pending);
}

struct pending *requests_find_unsent(const struct requests *requests, uint64_t ticket)
{
    struct pending *pending = requests->unsent;
    while (pending != NULL && (pending->ticket != ticket || pending->part))
        pending = pending->next;
    return pending;
}

struct pending *requests_first_waiting(const struct requests *requests)
{
    struct pending *pending = requests->first;
    while (pending != NULL && pending->abandoned)
        pending = pending->next;
    return pending;
}

void requests_new_session(struct requests *requests)
{
    assert(requests->sent_count == 0);
    requests->last_number = 0;
    requests->drafting = false;
}

void requests_free(struct requests *requests)
{
    for (struct pending *pending = requests->first, *next; pending != NULL; pending = next) {
        next = pending->next;
        requests_remove(requests, pending);
    }
}
