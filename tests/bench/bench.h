/* bench.h - what the benchmark programs share: a clock, latencies, and processes that all do the same for a while. */
#ifndef PACT_BENCH_H
#define PACT_BENCH_H

#include <stdbool.h>
#include <stdint.h>

enum { BENCH_VALUE_BYTES = 256, BENCH_ZNODE_BYTES = 100, BENCH_PROCESSES_MAX = 64 };

double bench_now_us(void); /* CLOCK_MONOTONIC */

/* Not counted: whoever was idle while the others had their turn gets its caches back, and its code compiled. */
#define BENCH_WARM_UP_US 1.2e6

/* Latencies in buckets whose width is 1/16 of their value: quantiles are right within 6 %. */
enum { BENCH_BUCKETS = 16 * 32 };
struct bench_latencies {
    uint64_t count;
    uint64_t bucket[BENCH_BUCKETS];
};
void bench_add(struct bench_latencies *latencies, double us);
void bench_merge(struct bench_latencies *into, const struct bench_latencies *from);
double bench_quantile(const struct bench_latencies *latencies, double quantile); /* µs */

/* Prints the one line that tests/bench/run reads: operations per second, median and 99th percentile in µs. */
void bench_print(const struct bench_latencies *latencies, double seconds);

/* What one process does. `begin` makes its context (connects, creates its file) and returns NULL on failure; `step`
 * does the operation once and returns 0, BENCH_ENDED if nothing is left to do, or anything else to fail the run. `end`
 * undoes `begin`. */
enum { BENCH_ENDED = INT32_MAX };
struct bench_work {
    void *(*begin)(const void *arg, unsigned process);
    int (*step)(void *context);
    void (*end)(void *context);
    const void *arg;
};

/* What a program can do, by name; the table ends with NULL. The step of that name, or NULL. */
struct bench_step {
    const char *name;
    int (*step)(void *context);
};
int (*bench_step(const struct bench_step *steps, const char *name))(void *context);

/* Runs it in that many processes, which begin together, warm up, and stop `seconds` later; prints the sum. 0, or 1 if
 * any process failed.
 *
 * If BENCH_SERVERS has pids with commas, the line has two more numbers: the processor time for each operation in µs, of
 * those servers and of the clients. The clients are these processes, and the pids in BENCH_CLIENTS. */
int bench_run(const struct bench_work *work, unsigned processes, double seconds);
/* Does the same, but counts only the operations of the first `counted` processes. */
int bench_run_counting(const struct bench_work *work, unsigned processes, unsigned counted, double seconds);

/* Returns BENCH_VALUE_BYTES letters that differ from those of the last call. A mount sends only what has changed. */
const char *bench_value(void);

/* A queue in one directory. `put` adds a numbered item, and `take` reads and removes one. Both return 0, or anything
 * else to fail the run. */
enum { BENCH_NAME_BYTES = 48 };
struct bench_queue {
    int (*put)(void *context, char name[BENCH_NAME_BYTES]);
    int (*take)(void *context, const char *name);
};
bool bench_is_queue(const char *operation);
/* With the operation "produce", this measures so many producers. With "queue", each producer also has a consumer, which
 * learns the names through shared memory, and the taken items count. `work` gives the contexts, and needs no step. */
int bench_queue(const char *operation, const struct bench_work *work, const struct bench_queue *queue,
                unsigned producers, double seconds);

/* A lock that two processes hand to each other. `lock` and `unlock` return 0, or anything else to fail the run. */
struct bench_lock {
    int (*lock)(void *context);
    int (*unlock)(void *context);
    bool (*has_waiter)(void *context);
};

/* Prints the latencies of `count` handovers, each from the call of `unlock` in one process to the return of `lock` in
 * the other. `work` gives the contexts, and needs no step. Returns 0, or 1 if a process has failed. */
int bench_handover(const struct bench_work *work, const struct bench_lock *lock, int count);

/* Returns the server of a client, from a list with commas. The clients take the servers in turn, and client 0 gets the
 * first. The next call overwrites the text. */
const char *bench_server(const char *servers, unsigned client);

/* What a log does for each write: 512 bytes past the page cache into a file of zeros, and fdatasync. */
struct bench_log {
    int fd;
    void *sector;
    int64_t at; /* where the next one goes, in bytes; from the end it begins anew */
};
/* Makes the file, or uses the one that is there. 0, or -1. */
int bench_log_open(struct bench_log *log, const char *path);
int bench_log_write(struct bench_log *log); /* 0, or -1 */
void bench_log_close(struct bench_log *log);

/* Ends the program with a message. */
_Noreturn void bench_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
