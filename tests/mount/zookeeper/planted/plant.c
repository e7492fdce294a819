/* plant.c - turns pactd into pactd_planted, which has the bug that PACT_BUG selects (1 to 3). */
#include <stdlib.h>

#include "replica/state/base/plant.h"
#include "replica/zk/plant_zk.h"
#include "replica/zk/queue.h"

enum state_bug state_planted;
enum zk_bug zk_planted;

static struct {
    struct zk_queue *of; /* NULL: nothing is held */
    struct output event;
    unsigned passed; /* the events that were sent in time since this one was held */
} held;

__attribute__((constructor)) static void plant(void)
{
    const char *bug = getenv("PACT_BUG");
    switch (bug ? atoi(bug) : 0) {
    case 1:
        state_planted = STATE_BUG_NUMBERS_GO_ON;
        break;
    case 2:
        zk_planted = ZK_BUG_READ_AHEAD;
        break;
    case 3:
        zk_planted = ZK_BUG_EVENT_LATE;
        break;
    default:
        abort();
    }
}

void plant_hold_event(struct zk_queue *queue, size_t from)
{
    enum { PASSED_MAX = 50 }; /* After so many, the client has left. Its event must not occupy the place forever. */
    if (!ZK_BUG(EVENT_LATE) || (held.of && ++held.passed < PASSED_MAX))
        return;
    output_free(&held.event);
    held.of = queue;
    held.passed = 0;
    output_add(&held.event, queue->output.at + from, queue->output.len - from);
    queue->output.len = from;
}

void plant_give_event(struct zk_queue *queue)
{
    if (held.of != queue)
        return;
    output_add(&queue->output, held.event.at, held.event.len);
    output_free(&held.event);
    held.of = NULL;
}

/* This hook belongs to another bug in the same source file, and is not used here. */
void plant_keep(struct state *state, struct node *node)
{
    (void)state;
    (void)node;
    abort();
}
