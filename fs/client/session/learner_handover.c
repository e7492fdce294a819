/* Records the learner's state in the handover memory, and restores it in the next process. */
#include "fs/client/session/learner_handover.h"

#include <assert.h>
#include <string.h>

#include "fs/client/session/learner_internal.h"

static struct handover_request *slot_of(struct client_handover *handover, uint64_t number)
{
    return &handover->requests[number % HANDOVER_REQUESTS];
}

/* The session id is written last, because the other fields are valid only while it is not 0. */
void handover_begin(const struct learner *learner)
{
    struct client_handover *handover = learner->handover;
    if (handover == NULL)
        return;
    atomic_store(&handover->session, 0);
    memcpy(handover->nonce, learner->nonce, sizeof handover->nonce);
    memcpy(handover->secret, learner->secret, sizeof handover->secret);
    memcpy(handover->cluster, learner->cluster, sizeof handover->cluster);
    handover->timeout_ms = learner->timeout_ms;
    atomic_store(&handover->renewed_ms, learner->renewed_ms);
    atomic_store(&handover->last_number, 0);
    atomic_store(&handover->answered, 0);
    atomic_store(&handover->session, learner->session);
}

void handover_renewed(const struct learner *learner)
{
    if (learner->handover != NULL)
        atomic_store(&learner->handover->renewed_ms, learner->renewed_ms);
}

void handover_end(const struct learner *learner)
{
    if (learner->handover != NULL)
        atomic_store(&learner->handover->session, 0);
}

void handover_applied(const struct learner *learner)
{
    struct client_handover *handover = learner->handover;
    if (handover == NULL)
        return;
    uint64_t count = atomic_load(&handover->shown_count);
    if (learner->applied <= handover->shown[count % 2].zxid)
        return;
    count++;
    handover->shown[count % 2] = (struct handover_shown){learner->applied, learner->applied_ns};
    atomic_store(&handover->shown_count, count);
}

/* --- requests --- */

/* Copies a request into the ring and returns its offset. Requests are answered in order, so the oldest bytes become
 * free first. */
static size_t keep_bytes(struct client_handover *handover, struct bytes request)
{
    size_t at = handover->next_byte + request.len <= HANDOVER_BYTES ? handover->next_byte : 0;
    if (request.len > 0)
        memcpy(handover->bytes + at, request.at, request.len);
    handover->next_byte = at + request.len;
    return at;
}

/* Must be called before the request is sent. */
void handover_sent(const struct learner *learner, const struct pending *pending)
{
    struct client_handover *handover = learner->handover;
    if (handover == NULL)
        return;
    struct handover_request *slot = slot_of(handover, pending->number);
    slot->number = 0;
    atomic_store(&slot->done, false);
    slot->session = learner->session;
    slot->tag = pending->tag;
    slot->author = pending->author;
    slot->drafting = learner->requests.drafting;
    slot->at = keep_bytes(handover, pending->request);
    slot->len = pending->request.len;
    slot->number = pending->number;
    atomic_store(&handover->last_number, pending->number);
}

void handover_abandoned(const struct learner *learner, uint64_t number)
{
    if (learner->handover != NULL)
        slot_of(learner->handover, number)->len = 0;
}

void handover_answered(const struct learner *learner, uint64_t number, const struct result *result)
{
    struct client_handover *handover = learner->handover;
    if (handover == NULL)
        return;
    struct handover_request *slot = slot_of(handover, number);
    slot->result = *result;
    atomic_store(&slot->done, true);
    atomic_store(&handover->answered, number);
}

/* If the process died before it stored a request's number in last_number, the request was not sent. */
static bool was_sent(const struct client_handover *handover, const struct handover_request *slot)
{
    bool current = slot->session == atomic_load(&handover->session);
    return slot->number != 0 && (!current || slot->number <= atomic_load(&handover->last_number));
}

bool handover_find(const struct client_handover *handover, uint64_t tag, struct result *result)
{
    const struct handover_request *found = NULL;
    for (size_t i = 0; i < HANDOVER_REQUESTS; i++) {
        const struct handover_request *slot = &handover->requests[i];
        if (tag != 0 && was_sent(handover, slot) && slot->tag == tag &&
            (found == NULL || slot->session > found->session ||
             (slot->session == found->session && slot->number > found->number)))
            found = slot;
    }
    if (found == NULL)
        return false;
    *result = atomic_load(&found->done) ? found->result : (struct result){.code = ERR_OUTCOME_UNKNOWN};
    return true;
}

/* --- taking over --- */

void handover_inherit(struct learner *learner)
{
    struct client_handover *handover = learner->handover;
    if (handover == NULL)
        return;
    uint64_t session = atomic_load(&handover->session);
    const struct handover_shown *shown = &handover->shown[atomic_load(&handover->shown_count) % 2];
    learner->floor = shown->zxid;
    learner->floor_ns = shown->stamp_ns;
    memcpy(learner->cluster, handover->cluster, sizeof learner->cluster);
    if (session == 0)
        return;
    learner->session = session;
    learner->timeout_ms = handover->timeout_ms;
    learner->renewed_ms = atomic_load(&handover->renewed_ms);
    memcpy(learner->nonce, handover->nonce, sizeof learner->nonce);
    memcpy(learner->secret, handover->secret, sizeof learner->secret);
    learner->inherited = atomic_load(&handover->last_number);
    learner->requests.drafting = learner->inherited > 0 && slot_of(handover, learner->inherited)->drafting;
    learner->requests.last_number = atomic_load(&handover->answered);
    while (learner->requests.last_number < learner->inherited) {
        const struct handover_request *slot = slot_of(handover, learner->requests.last_number + 1);
        assert(slot->number == learner->requests.last_number + 1 && slot->at + slot->len <= HANDOVER_BYTES);
        requests_restore(&learner->requests, (struct bytes){handover->bytes + slot->at, slot->len}, slot->tag,
                         &slot->author);
    }
}

bool handover_settled(const struct learner *learner)
{
    const struct pending *first = learner->requests.first;
    return first == NULL || first->number == 0 || first->number > learner->inherited;
}
