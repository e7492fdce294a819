/* process.h - what a simulated process gets from its operating system: clocks, random bytes and a log.
 *
 * The product's calls do not name a process, so they apply to the process that is running. Each call into a replica or
 * a client stands between process_enter and process_leave. */
#ifndef PACT_SIM_PROCESS_H
#define PACT_SIM_PROCESS_H

#include "tests/sim/cluster.h"

struct process {
    struct cluster *cluster;
    unsigned end; /* of the network */
    void (*run)(struct process *process);
    int64_t drift_ppm, wall_ns; /* the errors of its clocks */
    uint64_t boot_ms;           /* its monotonic clock when the run began */
    uint64_t stalled_us;        /* It gets no event before this time. */
    uint64_t blocked_us;        /* A call that took time has moved its clocks this far. */
    uint64_t wake_us;           /* when `run` is called next; 0: never */
};

/* Returns the process that ran before, which must be given to process_leave. */
struct process *process_enter(struct process *process);
void process_leave(struct process *before);
struct process *process_running(void); /* NULL: none */

/* Has `run` called after delay_us, or earlier if an earlier call is planned already. */
void process_wake(struct process *process, uint64_t delay_us);
/* Lets a call of the running process take time. The process finishes its turn now, and what it sends leaves later. */
void process_block(struct process *process, uint64_t for_us);

#endif
