/* Processes on all hosts raise two counters: one under a lock on another file, and one under a lock made with mkdir.
 * Each process keeps the counter open, and relies on the unlock alone to pass the new value on. */
#include <inttypes.h>

#include "proto/base/number.h"
#include "tests/sim/files/job.h"
#include "tests/sim/mount.h"

#define LOCK_NAME  "lockfile"
#define MUTEX_NAME "lockdir"

enum { BY_LOCK, BY_MKDIR };
enum { KEPT_FD, REWRITE_FD };
enum { VALUE_AT = 8 }; /* A second read of offset 0 would move the descriptor on without the lock. */

static const char *const names[COUNTERS] = {"locked", "mkdired"};

void counter_granted(struct job *job, const struct entry *entry, const struct result *result)
{
    const struct request *request = &entry->request;
    if (request->kind != OP_LOCK && (request->kind != OP_CREATE || request->create.kind != KIND_DIRECTORY))
        return;
    job->counter.session = entry->session;
    job->counter.lock_id = result->id;
    job->counter.least = job->cluster->files->confirmed[job->counter.which];
}

static int provide_counter(struct job *job)
{
    static const uint64_t zeros[2];
    job->counter.which = (unsigned)pick(job->cluster, COUNTERS);
    job->rounds = (unsigned)pick(job->cluster, 4);
    return call_provide(job->task, names[job->counter.which], 0644, (struct bytes){zeros, sizeof zeros});
}

static int provide_lock(struct job *job)
{
    return call_provide(job->task, LOCK_NAME, 0644, (struct bytes){0});
}

static int open_counter(struct job *job)
{
    return call_open(job->task, KEPT_FD, names[job->counter.which], OPEN_READ | OPEN_WRITE);
}

static int take_lock(struct job *job)
{
    return job->counter.which == BY_LOCK ? call_lock(job->task, LOCK_NAME) : call_mkdir(job->task, MUTEX_NAME);
}

static int read_value(struct job *job)
{
    size_t len = sizeof job->counter.value;
    job->counter.value = 0;
    const int code = call_read(job->task, KEPT_FD, VALUE_AT, &job->counter.value, &len);
    if (code == ERR_OK && job->counter.value < job->counter.least)
        violated(job->cluster, "Announced", "%s holds the lock and reads %" PRIu64 ", after %" PRIu64 " was written",
                 job->name, job->counter.value, job->counter.least);
    return code;
}

/* The value is written in place, or the file is rewritten by the process or by a child. A mount stops a process that
 * has lost its lock. */
static int write_value(struct job *job)
{
    const uint64_t content[2] = {0, job->counter.value + 1};
    if (host_own_session(job->mount->host) != job->counter.session)
        return ERR_SESSION_EXPIRED;
    if (chance(job->cluster, 500))
        return call_write(job->task, KEPT_FD, VALUE_AT, (struct bytes){&content[1], sizeof content[1]});
    task_fork(job->task, chance(job->cluster, 500) ? job_new_pid(job) : 0);
    const int code = call_open(job->task, REWRITE_FD, names[job->counter.which], OPEN_WRITE | OPEN_TRUNCATE);
    return code != ERR_OK ? code : call_write(job->task, REWRITE_FD, 0, (struct bytes){content, sizeof content});
}

static int close_rewritten(struct job *job)
{
    return task_flags(job->task, REWRITE_FD) ? call_close(job->task, REWRITE_FD, false) : ERR_OK;
}

static int give_lock_up(struct job *job)
{
    task_fork(job->task, 0);
    if (job->counter.which == BY_LOCK)
        return call_unlock(job->task, LOCK_NAME);
    return call_remove(job->task, MUTEX_NAME, job->counter.lock_id);
}

static int confirm_value(struct job *job)
{
    enum { LOOP_STEPS = 6 };
    uint64_t *confirmed = &job->cluster->files->confirmed[job->counter.which];
    *confirmed = number_max(*confirmed, job->counter.value + 1);
    job->counter.session = job->counter.lock_id = 0;
    job->cluster->outcome->counts.counted++;
    job->pause_us = spread(job->cluster, 100 * MS);
    if (job->rounds--)
        job->next -= LOOP_STEPS;
    return ERR_OK;
}

static int close_counter(struct job *job)
{
    job->counter.is_sure = true;
    return call_close(job->task, KEPT_FD, false);
}

/* --- A process that was killed may hold the lock, or may still get it. --- */

static int await_requests(struct job *job)
{
    return job->counter.is_sure ? ERR_OK : call_barrier(job->task);
}

static int free_lock(struct job *job)
{
    if (job->code != ERR_OK) {
        job->next -= 2;
        return ERR_OK;
    }
    return job->counter.session ? give_lock_up(job) : ERR_OK;
}

static int retry(struct job *job)
{
    if (job->code != ERR_OK && job->code != ERR_NO_NODE)
        job->next -= 2;
    return ERR_OK;
}

static job_step *const steps[] = {provide_counter, provide_lock, open_counter,  take_lock,     read_value, write_value,
                                  close_rewritten, give_lock_up, confirm_value, close_counter, NULL};
static job_step *const at_end[] = {await_requests, free_lock, retry, NULL};
const struct program_text counter_text = {"counter", steps, at_end};
