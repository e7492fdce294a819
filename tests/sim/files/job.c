#include "tests/sim/files/job.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "tests/sim/files/files.h"
#include "tests/sim/mount.h"
#include "tests/support/error_name.h"

enum { QUIET_US = 8000 * MS }; /* No program starts in this last part of a run whose liveness is judged. */

static const struct program_text *const texts[] = {&counter_text, &rewrite_text, &reader_text,   &publish_text,
                                                   &model_text,   &secret_text,  &follower_text, &worker_text,
                                                   &part_text,    &status_text};
enum { TEXTS = sizeof texts / sizeof texts[0] };

struct files *files_new(struct cluster *cluster)
{
    struct files *files = mem_new(sizeof *files);
    files->last_pid = FIRST_PID;
    files->favourite = (unsigned)pick(cluster, TEXTS);
    return files;
}

void files_free(struct files *files)
{
    if (files)
        free(files->records);
    free(files);
}

/* --- for the programs --- */

int32_t job_new_pid(struct job *job)
{
    return ++job->cluster->files->last_pid;
}

int job_repeat(struct job *job, int code)
{
    job->next--;
    return code;
}

const char *job_loss_check(const struct job *job)
{
    return host_faults(job->mount->host) == job->faults ? "Committed" : "Reported";
}

size_t read_named(const struct state *state, const char *name, void *to, size_t len, struct node_stat *stat)
{
    int code;
    const struct node *node = state_find(state, (struct where){ROOT_ID, bytes_of_text(name)}, &code);
    if (!node)
        return 0;
    if (stat)
        node_stat(node, stat);
    data_read(node_data(node), 0, to, len);
    return data_size(node_data(node));
}

/* --- running --- */

static void run_job(struct cluster *cluster, struct event *event);

static void plan(struct job *job, uint64_t delay_us)
{
    job->serial = ++job->cluster->files->serial;
    const struct event event = {
        .run = run_job, .end = job->mount->process.end, .other = ENDS_MAX, .tag = job->serial, .load = job};
    event_add(job->cluster, event, delay_us);
}

/* A process is mostly quick, and now and then waits for its processor or its input. */
static void step_done(void *arg, int code)
{
    struct job *job = arg;
    struct cluster *cluster = job->cluster;
    const uint64_t usual_us = spread(cluster, chance(cluster, 60) ? 200 * MS : MS);
    note(cluster, 'J', (uint64_t)job->pid, (uint64_t)code);
    if (code == CALL_AGAIN) {
        job->next = job->last;
        job->pause_us = 0;
        plan(job, 0);
        return;
    }
    if (code != ERR_OK)
        trace(cluster, "mount %u: %s gets %s", job->mount->index, job->name, error_name(code));
    job->code = code;
    plan(job, job->pause_us + usual_us + (code != ERR_OK && job->phase == JOB_ENDS ? 100 * MS : 0));
    job->pause_us = 0;
}

/* The readers of the document and of the log need writers. */
static const struct program_text *choose_text(struct cluster *cluster)
{
    const struct program_text *text = texts[chance(cluster, 500) ? cluster->files->favourite : pick(cluster, TEXTS)];
    if (text == &rewrite_text && chance(cluster, 300))
        return &reader_text;
    return (text == &reader_text || text == &follower_text) && chance(cluster, 400) ? &rewrite_text : text;
}

static void start(struct job *job)
{
    struct cluster *cluster = job->cluster;
    *job = (struct job){.cluster = cluster, .mount = job->mount, .text = choose_text(cluster)};
    job->pid = job_new_pid(job);
    job->next = job->text->steps;
    job->faults = host_faults(job->mount->host);
    job->task = task_new(job->mount->host, job->pid, step_done, job);
    snprintf(job->name, sizeof job->name, "%s%d", job->text->name, job->pid);
}

/* Returns the result of closing one descriptor, or ERR_OK if none is left. */
static int kill_process(struct job *job)
{
    static job_step *const nothing[] = {NULL};
    struct record *record = job->tag ? &job->cluster->files->records[job->tag] : NULL;
    if (record && !record->closed_us && !record->killed_us)
        record->killed_us = record->closed_us = job->cluster->now_us;
    task_fork(job->task, 0);
    for (unsigned fd = 0; fd < TASK_FDS; fd++)
        if (task_flags(job->task, fd))
            return call_close(job->task, fd, true);
    job->phase = JOB_ENDS;
    job->next = job->text->at_end ? job->text->at_end : nothing;
    return ERR_OK;
}

static int take_step(struct job *job)
{
    if (job->phase == JOB_RUNS && (job->code != ERR_OK || !*job->next)) {
        job->cluster->outcome->counts.programs += job->code == ERR_OK;
        job->phase = JOB_IS_KILLED;
    }
    if (job->phase == JOB_IS_KILLED)
        return kill_process(job);
    if (job->phase == JOB_RUNS)
        trace(job->cluster, "mount %u: %s takes step %d", job->mount->index, job->name,
              (int)(job->next - job->text->steps));
    job->last = job->next;
    if (*job->next)
        return (*job->next++)(job);
    task_free(job->task);
    job->text = NULL;
    job->pause_us = spread(job->cluster, 1000 * MS);
    return ERR_OK;
}

/* The faults of faults.c rarely hit a worker while it has files open. */
static void maybe_kill_worker(struct job *job)
{
    struct cluster *cluster = job->cluster;
    const bool may = !cluster->healed && !cluster->options.calm && !cluster->options.faults;
    if (may && job->text && job->mount->handover && chance(cluster, 4))
        mount_replace_worker(job->mount);
}

static void run_job(struct cluster *cluster, struct event *event)
{
    struct job *job = event->load;
    const bool quiet = cluster->options.liveness && cluster->now_us + QUIET_US > cluster->options.duration_ms * MS;
    if (event->tag != job->serial || (quiet && !job->text))
        return;
    maybe_kill_worker(job);
    struct process *before = process_enter(&job->mount->process);
    if (host_serves(job->mount->host)) {
        if (!job->text)
            start(job);
        const int code = take_step(job);
        if (code != CALL_WAITS)
            step_done(job, code);
    } else {
        plan(job, 50 * MS);
    }
    process_leave(before);
}

/* --- mounts --- */

void files_begin(struct mount *mount)
{
    struct job *jobs = mount->cluster->files->jobs[mount->index];
    mount->host = host_new(mount);
    for (struct job *job = jobs; job < jobs + JOBS; job++) {
        *job = (struct job){.cluster = mount->cluster, .mount = mount};
        plan(job, pick(mount->cluster, 1000 * MS));
    }
}

void files_end(struct mount *mount)
{
    if (mount->host)
        host_free(mount->host);
    mount->host = NULL;
}

/* Very short terms delay each request, and a key that may only read cannot clean up. */
void files_settled(struct mount *mount)
{
    struct cluster *cluster = mount->cluster;
    if (!mount->host || cluster->counter_last || cluster->options.grants)
        return;
    const struct job *jobs = cluster->files->jobs[mount->index];
    for (const struct job *job = jobs; job < jobs + JOBS; job++)
        if (job->text)
            violated(cluster, "Liveness", "%s on mount %u does not end", job->name, mount->index);
    if (!host_is_idle(mount->host))
        violated(cluster, "Liveness", "mount %u keeps a version although no program runs", mount->index);
}

/* --- the reference --- */

bool files_have_asked(const struct entry *entry)
{
    return entry->author.pid >= FIRST_PID && entry->author.pid != AUTHOR_PID_UNKNOWN;
}

void files_applied(struct cluster *cluster, const struct entry *entry, const struct result *result,
                   const struct changes *changes)
{
    if (!cluster->files)
        return;
    for (unsigned i = 0; i < cluster->mount_count * JOBS; i++) {
        struct job *job = &cluster->files->jobs[i / JOBS][i % JOBS];
        if (job->text == &counter_text && entry->author.pid == (uint32_t)job->pid && !result->none &&
            result->code == ERR_OK)
            counter_granted(job, entry, result);
    }
    for (const struct change *change = changes->list; change < changes->list + changes->count; change++)
        if (change->parent == ROOT_ID && strncmp(change->name, SECRET_PREFIX, strlen(SECRET_PREFIX)) == 0)
            secret_changed(cluster, change->name);
    rewrites_applied(cluster, changes);
}
