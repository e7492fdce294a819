/* Asserts the invariants of learner_internal.h. */
#include <assert.h>

#include "fs/client/session/learner_internal.h"

static void check_requests(const struct requests *requests)
{
    const struct pending *pending = requests->first;
    size_t count = 0, bytes = 0;
    for (; pending != requests->unsent; pending = pending->next) {
        count++;
        bytes += pending->request.len;
        assert(pending->number == requests->last_number - requests->sent_count + count); /* 1 */
        assert(pending->abandoned == (pending->request.len == 0));                       /* 2 */
    }
    assert(count == requests->sent_count && bytes == requests->sent_bytes); /* 10 */
    for (count = bytes = 0; pending != NULL; pending = pending->next) {
        count++;
        bytes += pending->request.len;
        assert(pending->number == 0 && !pending->abandoned); /* 1 */
    }
    assert(count == requests->unsent_count && bytes == requests->unsent_bytes); /* 10 */
}

void learner_check(const struct learner *learner)
{
    check_requests(&learner->requests);
    assert(learner->session != 0 || learner->requests.last_number == 0); /* 3 */
    assert(learner->session != 0 || learner->state != CLIENT_IN_DOUBT);  /* 8 */
    assert(learner->phase == ATTACHED || learner->state != CLIENT_CONNECTED);
    assert(learner->session == 0 || !learner->observer);
    assert((learner->phase == CLOSED) == (learner->state == CLIENT_CLOSED)); /* 9 */
    assert(learner->phase != CLOSED || (learner->requests.first == NULL && learner->syncs == NULL));
}
