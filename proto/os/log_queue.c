#include "proto/os/log_queue.h"

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>
#include <unistd.h>
#include <utlist.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "proto/os/service.h"
#include "proto/os/signals.h"

enum { TO_STDERR = -1 }; /* It stands in place of a level of syslog. */

static const uint64_t ns_per_ms = 1000000, ns_per_s = 1000000000;

struct line {
    struct line *prev, *next;
    int level;
    size_t dropped; /* the number of lines that were dropped after this one */
    size_t len;
    char text[];
};

static atomic_bool started;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* It guards the rest, and is not held during a write. */
static pthread_cond_t emptied = PTHREAD_COND_INITIALIZER;
static struct line *lines; /* The thread is writing the first. There is a thread exactly while there are lines. */
static size_t queued_bytes;
static pthread_t writer;
static bool is_joinable;              /* The writer runs, or has ended and was not joined yet. */
static uint64_t second_ns, waited_ns; /* Callers have waited so long in the second that began then. */

/* --- writing --- */

static void emit_line(int level, const char *text, size_t len)
{
    if (level != TO_STDERR) {
        syslog(level, "%.*s", (int)len, text);
        return;
    }
    for (size_t done = 0; done < len;) {
        const ssize_t written = write(STDERR_FILENO, text + done, len - done);
        if (written > 0)
            done += (size_t)written;
        else if (written < 0 && errno == EAGAIN) /* Another process has made the shared pipe non-blocking. */
            poll(&(struct pollfd){.fd = STDERR_FILENO, .events = POLLOUT}, 1, -1);
        else if (written == 0 || errno != EINTR)
            return; /* There is nowhere to report a failure. */
    }
}

static void tell_dropped(int level, size_t count)
{
    char text[160];
    const bool is_stderr = level == TO_STDERR;
    const int len = snprintf(text, sizeof text, "%s%zu lines are missing here, because the log was not read in time%s",
                             is_stderr ? service_log_prefix(LOG_WARNING) : "", count, is_stderr ? "\n" : "");
    emit_line(is_stderr ? TO_STDERR : LOG_WARNING, text, (size_t)len);
}

static void remove_first(void)
{
    struct line *line = lines;
    DL_DELETE(lines, line);
    queued_bytes -= sizeof *line + line->len;
    free(line);
}

/* The mutex is held before and after. Lines can be dropped behind the first while it is being written. */
static void write_first(void)
{
    struct line *line = lines;
    pthread_mutex_unlock(&mutex);
    emit_line(line->level, line->text, line->len);
    pthread_mutex_lock(&mutex);
    while (line->dropped > 0) {
        const size_t count = line->dropped;
        line->dropped = 0;
        pthread_mutex_unlock(&mutex);
        tell_dropped(line->level, count);
        pthread_mutex_lock(&mutex);
    }
    remove_first();
}

/* The mutex is held. */
static void drain_lines(void)
{
    while (lines != NULL)
        write_first();
    pthread_cond_broadcast(&emptied);
}

static void *run_writer(void *arg)
{
    pthread_mutex_lock(&mutex);
    drain_lines();
    pthread_mutex_unlock(&mutex);
    return arg;
}

/* --- queueing, with the mutex held --- */

/* A thread that has emptied the queue needs the mutex no more. */
static void join_if_drained(void)
{
    if (is_joinable && lines == NULL) {
        pthread_join(writer, NULL);
        is_joinable = false;
    }
}

static void await_drain(uint64_t until_ns)
{
    const struct timespec until = clock_at_ns(until_ns);
    while (lines != NULL && pthread_cond_clockwait(&emptied, &mutex, CLOCK_MONOTONIC, &until) == 0) {
    }
    join_if_drained();
}

/* Without a thread the caller writes, because an error must not go unreported when threads are short. */
static void start_writer(void)
{
    is_joinable = thread_start_unsignalled(&writer, run_writer, NULL);
    if (!is_joinable) {
        drain_lines();
        return;
    }
    const uint64_t now_ns = clock_ns(), budget_ns = LOG_WAIT_MS * ns_per_ms;
    if (now_ns - second_ns >= ns_per_s) {
        second_ns = now_ns;
        waited_ns = 0;
    }
    await_drain(now_ns + budget_ns - number_min(waited_ns, budget_ns));
    waited_ns += clock_ns() - now_ns;
}

static void append_line(int level, const char *text, size_t len)
{
    struct line *line = mem_alloc(sizeof *line + len);
    *line = (struct line){.level = level, .len = len};
    memcpy(line->text, text, len);
    DL_APPEND(lines, line);
    queued_bytes += sizeof *line + len;
}

/* --- the calls --- */

static void submit_line(int level, const char *text, size_t len)
{
    if (!atomic_load(&started)) {
        emit_line(level, text, len);
        return;
    }
    pthread_mutex_lock(&mutex);
    join_if_drained();
    if (lines == NULL) {
        append_line(level, text, len);
        start_writer();
    } else if (queued_bytes + sizeof *lines + len <= LIMIT_LOG_BYTES) {
        append_line(level, text, len);
    } else {
        lines->prev->dropped++;
    }
    pthread_mutex_unlock(&mutex);
}

void log_queue_stderr(const char *line, size_t len)
{
    submit_line(TO_STDERR, line, len);
}

void log_queue_syslog(int level, const char *line)
{
    submit_line(level, line, strlen(line));
}

static void lock_and_flush(void)
{
    pthread_mutex_lock(&mutex);
    await_drain(clock_ns() + LOG_FLUSH_MS * ns_per_ms);
}

void log_queue_flush(void)
{
    lock_and_flush();
    pthread_mutex_unlock(&mutex);
}

static void unlock_in_parent(void)
{
    pthread_mutex_unlock(&mutex);
}

static void forget_in_child(void)
{
    while (lines != NULL)
        remove_first();
    is_joinable = false;
    pthread_cond_init(&emptied, NULL);
    pthread_mutex_unlock(&mutex);
}

void log_queue_start(void)
{
    if (atomic_exchange(&started, true))
        return;
    atexit(log_queue_flush);
    pthread_atfork(lock_and_flush, unlock_in_parent, forget_in_child);
}

void log_queue_bypass(void)
{
    atomic_store(&started, false);
}
