#include "tests/bench/bench.h"

#include <fcntl.h>
#include <math.h>
#include <pthread.h>
#include <sched.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

double bench_now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

void bench_add(struct bench_latencies *latencies, double us)
{
    double ns = us < 0.001 ? 1 : us * 1000;
    int bucket = (int)(log2(ns) * 16);
    latencies->bucket[bucket < BENCH_BUCKETS ? bucket : BENCH_BUCKETS - 1]++;
    latencies->count++;
}

void bench_merge(struct bench_latencies *into, const struct bench_latencies *from)
{
    into->count += from->count;
    for (int i = 0; i < BENCH_BUCKETS; i++)
        into->bucket[i] += from->bucket[i];
}

double bench_quantile(const struct bench_latencies *latencies, double quantile)
{
    uint64_t wanted = (uint64_t)(quantile * (double)latencies->count), seen = 0;
    for (int i = 0; i < BENCH_BUCKETS; i++) {
        seen += latencies->bucket[i];
        if (seen > wanted) /* Buckets are 4 % apart, so the place within one counts as well. */
            return exp2((i + 1 - ((double)(seen - wanted) - 0.5) / (double)latencies->bucket[i]) / 16) / 1000;
    }
    return 0;
}

static void print_rate(const struct bench_latencies *latencies, double seconds)
{
    printf("%.0f %.1f %.1f", (double)latencies->count / seconds, bench_quantile(latencies, 0.5),
           bench_quantile(latencies, 0.99));
}

void bench_print(const struct bench_latencies *latencies, double seconds)
{
    print_rate(latencies, seconds);
    putchar('\n');
}

const char *bench_value(void)
{
    static char value[BENCH_VALUE_BYTES];
    return memset(value, value[0] == 'v' ? 'w' : 'v', sizeof value);
}

enum { SECTOR_BYTES = 512, LOG_BYTES = 8 << 20 };

int bench_log_open(struct bench_log *log, const char *path)
{
    *log = (struct bench_log){.fd = open(path, O_WRONLY | O_CREAT | O_DIRECT | O_CLOEXEC, 0644)};
    if (log->fd < 0 || posix_memalign(&log->sector, 4096, LOG_BYTES) != 0)
        return -1;
    memset(log->sector, 0, LOG_BYTES);
    return pwrite(log->fd, log->sector, LOG_BYTES, 0) == LOG_BYTES && fsync(log->fd) == 0 ? 0 : -1;
}

int bench_log_write(struct bench_log *log)
{
    ssize_t written = pwrite(log->fd, log->sector, SECTOR_BYTES, log->at);
    log->at = (log->at + SECTOR_BYTES) % LOG_BYTES;
    return written == SECTOR_BYTES && fdatasync(log->fd) == 0 ? 0 : -1;
}

void bench_log_close(struct bench_log *log)
{
    close(log->fd);
    free(log->sector);
}

_Noreturn void bench_fail(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vfprintf(stderr, format, args);
    va_end(args);
    fputc('\n', stderr);
    exit(1);
}

const char *bench_server(const char *servers, unsigned client)
{
    static char server[256];
    const char *at = servers;
    for (; client > 0; client--)
        at = strchr(at, ',') == NULL ? servers : strchr(at, ',') + 1;
    snprintf(server, sizeof server, "%.*s", (int)strcspn(at, ","), at);
    return server;
}

struct shared {
    pthread_barrier_t start;
    _Atomic double begun_us;    /* The warm-up ends at this time. */
    _Atomic bool has_ended;     /* One process of a handover is done, so the other process goes on alone. */
    _Atomic double unlocked_us; /* The last holder called `unlock` at this time. */
    struct bench_latencies latencies[BENCH_PROCESSES_MAX];
};

static int one_process(const struct bench_work *work, unsigned process, double seconds, struct shared *shared)
{
    void *context = work->begin(work->arg, process);
    pthread_barrier_wait(&shared->start);
    if (context == NULL)
        return 1;
    double begun = bench_now_us() + BENCH_WARM_UP_US, before = bench_now_us();
    int failed = 0;
    shared->begun_us = begun;
    while (!failed && before - begun < seconds * 1e6) {
        failed = work->step(context);
        double now = bench_now_us();
        if (before >= begun && !failed)
            bench_add(&shared->latencies[process], now - before);
        before = now;
    }
    if (work->end != NULL)
        work->end(context);
    return failed && failed != BENCH_ENDED;
}

static struct shared *shared_new(unsigned processes)
{
    struct shared *shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED)
        bench_fail("bench: no memory");
    pthread_barrierattr_t attr;
    pthread_barrierattr_init(&attr);
    pthread_barrierattr_setpshared(&attr, PTHREAD_PROCESS_SHARED);
    pthread_barrier_init(&shared->start, &attr, processes);
    pthread_barrierattr_destroy(&attr);
    return shared;
}

int (*bench_step(const struct bench_step *steps, const char *name))(void *context)
{
    while (steps->name != NULL && strcmp(steps->name, name) != 0)
        steps++;
    return steps->step;
}

static pid_t fork_or_fail(void)
{
    const pid_t child = fork();
    if (child < 0)
        bench_fail("bench: cannot fork");
    return child;
}

static bool all_children_succeed(void)
{
    int status;
    bool succeeded = true;
    while (wait(&status) > 0)
        succeeded &= status == 0;
    return succeeded;
}

static double processor_us(pid_t pid)
{
    clockid_t clock;
    struct timespec used;
    if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0)
        bench_fail("bench: process %d has ended", pid);
    return (double)used.tv_sec * 1e6 + (double)used.tv_nsec / 1e3;
}

static double listed_us(const char *variable)
{
    double sum = 0;
    for (const char *at = getenv(variable); at != NULL && *at != '\0'; at += *at == ',') {
        sum += processor_us((pid_t)strtol(at, NULL, 10));
        at += strcspn(at, ",");
    }
    return sum;
}

struct used {
    double servers_us, clients_us;
};

/* Waits until that time, and returns the processor time so far. */
static struct used used_at(double time_us, const pid_t *children, unsigned count)
{
    usleep((useconds_t)fmax(time_us - bench_now_us(), 0));
    struct used used = {listed_us("BENCH_SERVERS"), listed_us("BENCH_CLIENTS")};
    for (unsigned i = 0; i < count; i++)
        used.clients_us += processor_us(children[i]);
    return used;
}

int bench_run(const struct bench_work *work, unsigned processes, double seconds)
{
    return bench_run_counting(work, processes, processes, seconds);
}

int bench_run_counting(const struct bench_work *work, unsigned processes, unsigned counted, double seconds)
{
    pid_t children[BENCH_PROCESSES_MAX];
    if (processes < 1 || processes > BENCH_PROCESSES_MAX)
        bench_fail("bench: %u processes?", processes);
    struct shared *shared = shared_new(processes);
    for (unsigned i = 0; i < processes; i++)
        if ((children[i] = fork_or_fail()) == 0)
            _exit(one_process(work, i, seconds, shared));
    for (siginfo_t ended = {0}; shared->begun_us == 0 && ended.si_pid == 0; usleep(1000))
        waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT);
    const struct used before = used_at(shared->begun_us, children, processes);
    const struct used after = used_at(shared->begun_us + seconds * 1e6, children, processes);
    const bool failed = !all_children_succeed();
    for (unsigned i = 1; i < counted; i++)
        bench_merge(&shared->latencies[0], &shared->latencies[i]);
    const double done = (double)shared->latencies[0].count;
    if (!failed) {
        print_rate(&shared->latencies[0], seconds);
        if (getenv("BENCH_SERVERS") != NULL)
            printf(" %.1f %.1f", (after.servers_us - before.servers_us) / done,
                   (after.clients_us - before.clients_us) / done);
        putchar('\n');
    }
    munmap(shared, sizeof *shared);
    return failed;
}

/* A peer's waiter sets its watch after it has entered the queue, and etcd can take 100 ms to begin such a watch. The
 * holder therefore keeps the lock this much longer, so that setting the watch does not count as a part of the handover.
 */
enum { HOLD_US = 120 * 1000 };

static int take_turns(const struct bench_lock *lock, void *context, int count, struct shared *shared)
{
    for (int i = 0; i < count && !shared->has_ended; i++) {
        if (lock->lock(context) != 0)
            return 1;
        if (shared->unlocked_us > 0)
            bench_add(&shared->latencies[0], bench_now_us() - shared->unlocked_us);
        while (!shared->has_ended && !lock->has_waiter(context))
            sched_yield();
        usleep(HOLD_US);
        shared->unlocked_us = bench_now_us();
        if (lock->unlock(context) != 0)
            return 1;
    }
    return 0;
}

int bench_handover(const struct bench_work *work, const struct bench_lock *lock, int count)
{
    struct shared *shared = shared_new(2);
    const double begun = bench_now_us();
    for (unsigned i = 0; i < 2; i++) {
        if (fork_or_fail() != 0)
            continue;
        void *context = work->begin(work->arg, i);
        const int status = context == NULL || take_turns(lock, context, count / 2, shared);
        shared->has_ended = true;
        if (context != NULL)
            work->end(context);
        _exit(status);
    }
    const bool failed = !all_children_succeed();
    if (!failed)
        bench_print(&shared->latencies[0], (bench_now_us() - begun) / 1e6);
    munmap(shared, sizeof *shared);
    return failed;
}
