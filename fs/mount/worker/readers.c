#include "fs/mount/worker/readers.h"

#include <poll.h>
#include <stdbool.h>
#include <time.h>

#include "proto/base/limits.h"
#include "proto/os/clock.h"

/* A request that follows a reply at once earns 1 credit. A late one costs more, because a whole BUSY_POLL_POLL_US of
 * polling was wasted on it. The few requests of a ghost between those of a busy program must not end the polling. */
enum { CREDIT_TO_BEGIN = 32, CREDIT_MAX = 64, COST_OF_LATE = 8, COST_OF_OTHER = 4 };

static const uint64_t poll_ns = BUSY_POLL_POLL_US * UINT64_C(1000);
static const uint64_t watch_ns = BUSY_POLL_WATCH_MS * UINT64_C(1000000);
static const uint64_t rest_ns = BUSY_POLL_REST_MS * UINT64_C(1000000);

static _Thread_local bool is_reader; /* Its address also identifies the thread. */

void readers_init(struct readers *readers)
{
    *readers = (struct readers){.credit = 0};
    sem_init(&readers->called, 0, 0);
}

/* Ends the busy polling, and suspends it for a while. The polling itself may be the cause, because it delays a program
 * that shares a processor with the polling thread. */
static void end_busy_poll(struct readers *readers)
{
    atomic_store(&readers->credit, 0);
    if (!atomic_exchange(&readers->poller, NULL))
        return;
    atomic_store(&readers->resting_ns, clock_ns() + rest_ns);
    for (unsigned i = atomic_load(&readers->standing); i > 0; i--)
        sem_post(&readers->called);
}

/* --- before a request --- */

static void stand_by(struct readers *readers)
{
    atomic_fetch_add(&readers->standing, 1);
    while (atomic_load(&readers->poller)) {
        const unsigned requests = atomic_load(&readers->requests);
        const struct timespec until = clock_at_ns(clock_ns() + watch_ns);
        if (sem_clockwait(&readers->called, CLOCK_MONOTONIC, &until) && atomic_load(&readers->requests) == requests)
            end_busy_poll(readers);
    }
    atomic_fetch_sub(&readers->standing, 1);
}

/* It does not yield: on a busy host that would give the processor away for a whole time slice. */
static void poll_briefly(struct readers *readers, int device)
{
    const uint64_t replied_ns = atomic_load(&readers->replied_ns);
    struct pollfd look = {.fd = device, .events = POLLIN};
    unsigned looks = 0;
    while (replied_ns && clock_ns() < replied_ns + poll_ns && poll(&look, 1, 0) == 0)
        looks++;
    if (looks == 0) /* Polling has gained nothing and cost nothing, so the next request does not change the credit. */
        atomic_store(&readers->replied_ns, 0);
}

void readers_await(struct readers *readers, int device)
{
    const void *poller = atomic_load(&readers->poller);
    is_reader = true;
    if (poller == &is_reader)
        poll_briefly(readers, device);
    else if (poller)
        stand_by(readers);
}

/* --- the credit --- */

/* Once the credit is used up, `caller` may earn the next. */
static void charge(struct readers *readers, uint32_t caller, unsigned cost)
{
    const unsigned credit = atomic_load(&readers->credit);
    if (credit > cost) {
        atomic_store(&readers->credit, credit - cost);
        return;
    }
    if (caller)
        atomic_store(&readers->caller, caller);
    end_busy_poll(readers);
}

static void reward(struct readers *readers, uint64_t now_ns)
{
    const unsigned credit = atomic_load(&readers->credit);
    const void *nobody = NULL;
    if (now_ns < atomic_load(&readers->resting_ns))
        return;
    if (credit < CREDIT_MAX)
        atomic_store(&readers->credit, credit + 1);
    if (credit >= CREDIT_TO_BEGIN)
        atomic_compare_exchange_strong(&readers->poller, &nobody, &is_reader);
}

void readers_received(struct readers *readers, uint32_t caller)
{
    const uint64_t replied_ns = atomic_exchange(&readers->replied_ns, 0), now_ns = clock_ns();
    atomic_fetch_add(&readers->requests, 1);
    if (caller && caller != atomic_load(&readers->caller))
        charge(readers, caller, COST_OF_OTHER);
    else if (replied_ns && now_ns >= replied_ns + poll_ns)
        charge(readers, caller, COST_OF_LATE);
    else if (replied_ns)
        reward(readers, now_ns);
}

/* Only replies by the reading threads count. While another thread replies, nobody polls, so the next request does not
 * show whether polling pays. */
void readers_replying(struct readers *readers)
{
    if (is_reader)
        atomic_store(&readers->replied_ns, clock_ns());
}
