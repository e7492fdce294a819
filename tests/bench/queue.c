/* The producers and consumers of bench_queue. */
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "tests/bench/bench.h"

enum {
    AHEAD = 8,          /* A producer is at most this many items ahead of its consumer. */
    NAMES_MAX = 1 << 20 /* A producer without a consumer fails beyond this many items. */
};

/* The names from one producer to its consumer. An empty name ends them. */
struct channel {
    sem_t filled, room;
    unsigned put, taken;
    char names[NAMES_MAX][BENCH_NAME_BYTES];
};

/* Each process has its own copy. */
static struct {
    const struct bench_work *work;
    const struct bench_queue *queue;
    struct channel *channels, *channel;
    unsigned producers, consumers;
    bool consumes;
} run;

static void *begin(const void *arg, unsigned process)
{
    run.consumes = process < run.consumers;
    run.channel = &run.channels[process % run.producers];
    return run.work->begin(arg, process % run.producers); /* A pair uses the same server. */
}

static int produce(void *context)
{
    struct channel *channel = run.channel;
    sem_wait(&channel->room);
    if (channel->put + 1 == NAMES_MAX || run.queue->put(context, channel->names[channel->put]) != 0)
        return 1;
    channel->put++;
    return sem_post(&channel->filled);
}

static int consume(void *context)
{
    struct channel *channel = run.channel;
    sem_wait(&channel->filled);
    if (channel->names[channel->taken][0] == '\0') {
        sem_post(&channel->filled);
        return BENCH_ENDED;
    }
    sem_post(&channel->room);
    return run.queue->take(context, channel->names[channel->taken++]) != 0;
}

static int step(void *context)
{
    return run.consumes ? consume(context) : produce(context);
}

/* Leaves the queue empty for the next run. */
static void end(void *context)
{
    if (!run.consumes) {
        run.channel->names[run.channel->put][0] = '\0';
        sem_post(&run.channel->filled);
    }
    while ((run.consumes || run.consumers == 0) && consume(context) != BENCH_ENDED)
        continue;
    run.work->end(context);
}

bool bench_is_queue(const char *operation)
{
    return strcmp(operation, "produce") == 0 || strcmp(operation, "queue") == 0;
}

int bench_queue(const char *operation, const struct bench_work *work, const struct bench_queue *queue,
                unsigned producers, double seconds)
{
    run.work = work;
    run.queue = queue;
    run.producers = producers;
    run.consumers = strcmp(operation, "queue") == 0 ? producers : 0;
    run.channels = mmap(NULL, producers * sizeof *run.channels, PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (run.channels == MAP_FAILED)
        bench_fail("bench: no memory");
    for (unsigned i = 0; i < producers; i++) {
        sem_init(&run.channels[i].filled, 1, 0);
        sem_init(&run.channels[i].room, 1, run.consumers ? AHEAD : NAMES_MAX);
    }
    return bench_run_counting(&(struct bench_work){begin, step, end, work->arg}, producers + run.consumers, producers,
                              seconds);
}
