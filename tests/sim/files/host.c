#include "tests/sim/files/host.h"

#include <assert.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdlib.h>
#include <utlist.h>

#include "fs/mount/buffer/request.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"
#include "replica/state/apply/changes.h"
#include "tests/sim/drafts.h"
#include "tests/sim/files/files.h"
#include "tests/support/error_name.h"

/* A request in flight. It is a commit, the request of a task, or else the first request of a worker. */
struct submission {
    struct host *host;
    struct task *task;
    struct written_commit commit;
    struct host_file *file; /* The commit is one of its users. */
    struct submission *prev, *next;
};

struct written *host_machine(const struct host *host)
{
    written_set_time(host->written, clock_ms());
    return host->written;
}

/* --- files --- */

/* The clocks of the simulation jump, so each commit counts as later than all that the host has done. */
static void follow_file(struct host *host, struct host_file *file, enum file_state if_missing)
{
    struct committed now = committed_of(mount_tree(host->mount), file->id, (struct committed){.state = if_missing});
    now.wall_ns = INT64_MAX;
    if (file->written)
        written_changed(host_machine(host), file->written, now);
    else
        file->written = written_new_file(host_machine(host), file, now);
    written_check(host->written);
}

struct host_file *host_find_file(const struct host *host, uint64_t id)
{
    struct host_file *file;
    DL_SEARCH_SCALAR(host->files, file, id, id);
    return file;
}

struct host_file *host_open_file(struct host *host, uint64_t id)
{
    struct host_file *file = host_find_file(host, id);
    if (!file) {
        file = mem_new(sizeof *file);
        file->id = id;
        DL_APPEND(host->files, file);
    }
    file->users++;
    follow_file(host, file, FILE_REMOVED);
    return file;
}

void host_put_file(struct host *host, struct host_file *file)
{
    if (--file->users)
        return;
    written_free_file(host->written, file->written);
    DL_DELETE(host->files, file);
    free(file);
}

void host_close_handle(struct host *host, struct handle *handle)
{
    written_free_descriptor(host->written, handle->descriptor);
    handle->descriptor = NULL;
    host_put_file(host, handle->file);
}

void host_changed(struct mount *mount, const struct changes *changes)
{
    struct host *host = mount->host;
    struct host_file *file;
    if (!host || mount->dead)
        return;
    for (size_t i = 0; changes && i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        const bool lost = change->unborn && changes_have(changes, CHANGE_SESSION_CLOSE);
        const bool matters =
            change->kind == CHANGE_DATA || change->kind == CHANGE_CREATE || change->kind == CHANGE_DELETE;
        if (matters && (file = host_find_file(host, change->id)))
            follow_file(host, file, lost ? FILE_LOST : FILE_REMOVED);
    }
    DL_FOREACH((changes ? NULL : host->files), file)
    {
        follow_file(host, file, FILE_REMOVED);
    }
}

/* --- requests --- */

static struct submission *submission_new(struct host *host)
{
    struct submission *submission = mem_new(sizeof *submission);
    submission->host = host;
    DL_APPEND(host->submissions, submission);
    return submission;
}

static void submission_free(struct submission *submission)
{
    DL_DELETE(submission->host->submissions, submission);
    if (submission->file)
        host_put_file(submission->host, submission->file);
    free(submission);
}

/* The author tells the checks whose request an entry is. */
static void submit(struct submission *submission, const struct request *request, int32_t pid, client_done done)
{
    const struct client_terms terms = {.session = submission->commit.session, .author.pid = (uint32_t)pid};
    client_submit_on(submission->host->mount->client, request, &terms, done, submission);
}

static void finish_request(void *arg, const struct result *result)
{
    struct submission *submission = arg;
    struct task *task = submission->task;
    if (task->host->mount->dead)
        return;
    submission_free(submission);
    task->id = result->id;
    task->then(task, result->code);
}

int task_submit(struct task *task, const struct request *request, task_step *then)
{
    struct submission *submission = submission_new(task->host);
    submission->task = task;
    task->then = then;
    submit(submission, request, task->family.pids[task->family.count - 1], finish_request);
    return CALL_WAITS;
}

int task_await(struct task *task, task_step *then)
{
    const bool waits = written_wait(&task->waiter);
    task->then = then;
    host_run(task->host);
    if (!waits)
        then(task, task->waiter.code);
    return CALL_WAITS;
}

void task_finish(struct task *task, int code)
{
    task->then = NULL;
    task->done(task->arg, code);
}

/* --- commits --- */

static void end_commit(struct submission *submission, int code)
{
    struct host *host = submission->host;
    struct task *task;
    trace(host->mount->cluster, "mount %u: the commit of file %" PRIu64 " returns %s", host->mount->index,
          submission->file->id, error_name(code));
    DL_FOREACH((code == ERR_OK ? host->tasks : NULL), task)
    {
        for (const struct handle *handle = task->handles; handle < task->handles + TASK_FDS; handle++)
            if (handle == submission->commit.descriptor && handle->descriptor)
                written_confirmed(host_machine(host), handle->descriptor);
    }
    host->faults += code != ERR_OK;
    host->mount->cluster->outcome->counts.commits += code == ERR_OK;
    (void)written_answered(host_machine(host), submission->commit.version, code);
    submission_free(submission);
    written_check(host_machine(host));
}

/* A check of a path has no data to lose, so the next session can repeat it. */
static void finish_commit(void *arg, const struct result *result)
{
    struct submission *submission = arg;
    struct host *host = submission->host;
    if (host->mount->dead)
        return;
    const bool only_checks = !submission->commit.has_content && submission->commit.file_state != FILE_UNBORN;
    end_commit(submission, result->code == ERR_SESSION_EXPIRED && only_checks ? ERR_NO_QUORUM : result->code);
    host_run(host);
}

/* Returns the result of a commit that is not submitted, or CALL_WAITS. The refusal stands for a full quota. */
static int judge_commit(const struct submission *submission)
{
    const struct written_commit *commit = &submission->commit;
    const struct handle *handle = commit->descriptor;
    struct cluster *cluster = submission->host->mount->cluster;
    if (handle && handle->orphaned)
        return ERR_SESSION_EXPIRED;
    if (commit->file_state == FILE_REMOVED || commit->file_state == FILE_LOST)
        return ERR_NO_NODE;
    if (!submission->commit.has_content && commit->file_state == FILE_NAMED &&
        !(handle && written_descriptor_facts(handle->descriptor).unconfirmed))
        return ERR_OK;
    return !cluster->healed && !cluster->options.calm && chance(cluster, 20) ? ERR_QUOTA : CALL_WAITS;
}

static void start_commit(struct host *host, struct written_commit *commit)
{
    struct submission *submission = submission_new(host);
    struct commit_ops ops;
    submission->commit = *commit;
    submission->file = commit->file;
    submission->file->users++;
    const int code = judge_commit(submission);
    if (code != CALL_WAITS) {
        end_commit(submission, code);
        return;
    }
    commit_ops_build(&ops, commit, submission->file->id, 0);
    const struct request request = commit_ops_request(&ops);
    if (commit->stage.bytes)
        (void)drafts_prepare(host->mount, DO_PUT, &request);
    submit(submission, &request, FIRST_PID, finish_commit);
    drafts_submitted();
    commit_ops_free(&ops);
}

/* --- the machine's outputs --- */

static void run_tick(struct cluster *cluster, struct event *event)
{
    struct mount *mount = cluster->mounts[event->end - SERVERS_MAX];
    struct host *host = mount->host;
    if (host->wakes_ms != event->tag)
        return;
    struct process *before = process_enter(&mount->process);
    host->wakes_ms = UINT64_MAX;
    written_tick(host_machine(host), client_writable(mount->client) == ERR_OK);
    host_run(host);
    process_leave(before);
}

static void plan_tick(struct host *host)
{
    const uint64_t due_ms = written_due_ms(host_machine(host)), now_ms = clock_ms();
    const struct event event = {.run = run_tick, .end = host->mount->process.end, .other = ENDS_MAX, .tag = due_ms};
    if (due_ms >= host->wakes_ms)
        return;
    host->wakes_ms = due_ms;
    event_add(host->mount->cluster, event, due_ms > now_ms ? (due_ms - now_ms) * MS : 0);
}

static struct task *take_visitor(struct host *host, bool all)
{
    struct visit *visit = written_next_visit(host->written, all);
    struct task *task = visit ? (struct task *)(void *)((char *)visit - offsetof(struct task, visit)) : NULL;
    if (task)
        host_put_file(host, task->visited);
    return task;
}

void host_run(struct host *host)
{
    struct written_commit commit;
    for (struct task *task;;) {
        written_check(host_machine(host));
        if (written_next_commit(host_machine(host), &commit)) {
            start_commit(host, &commit);
            stage_clear(&commit.stage);
        } else if ((task = (struct task *)written_next_answer(host_machine(host)))) {
            task->then(task, task->waiter.code);
        } else if ((task = take_visitor(host, false))) {
            task->then(task, CALL_AGAIN);
        } else if (!written_facts(host->written).has_outputs) {
            break;
        }
    }
    plan_tick(host);
}

void host_session(struct mount *mount, uint64_t session)
{
    if (!mount->host || mount->dead)
        return;
    mount->host->faults += !session;
    written_session(host_machine(mount->host), session);
    host_run(mount->host);
}

/* --- the life of a worker --- */

struct actor task_actor(const struct task *task)
{
    return (struct actor){.family = task->family,
                          .author.pid = (uint32_t)task->family.pids[0],
                          .wall_ns = clock_wall_ns(),
                          .stamp_ns = clock_wall_ns()};
}

static void restore_handle(struct task *task, struct handle *handle)
{
    struct host *host = task->host;
    handle->file = host_open_file(host, handle->id);
    handle->orphaned |= written_file_facts(handle->file->written).state == FILE_REMOVED;
    handle->mode.unconfirmed = false;
    handle->descriptor = written_restore(host_machine(host), handle->file->written, handle, &handle->bookmark,
                                         &handle->mode, host->left_session == host_own_session(host));
    host->mount->cluster->outcome->counts.restored++;
    host_run(host);
}

/* The requests that the last worker left have ended before this one. */
static void finish_start(void *arg, const struct result *result)
{
    struct host *host = ((struct submission *)arg)->host;
    struct task *task;
    if (host->mount->dead)
        return;
    submission_free(arg);
    host->state = result->zxid ? WORKER_SERVES : WORKER_STARTS;
    DL_FOREACH((result->zxid ? host->tasks : NULL), task)
    {
        for (struct handle *handle = task->handles; handle < task->handles + TASK_FDS; handle++)
            if (handle->flags)
                restore_handle(task, handle);
    }
}

static const struct request barrier = {.kind = OP_WRITE, .write = {.at.id = ROOT_ID, .version = NO_VERSION_CHECK}};

bool host_serves(struct host *host)
{
    if (host->state == WORKER_STARTS && state_version(mount_tree(host->mount)) == STATE_VERSION) {
        host->state = WORKER_ASKS;
        submit(submission_new(host), &barrier, FIRST_PID, finish_start);
    }
    return host->state == WORKER_SERVES && !host->mount->leaving;
}

int call_barrier(struct task *task)
{
    return task_submit(task, &barrier, task_finish);
}

/* Frees the machine's memory. The bookmarks stay as they were when the worker was killed. */
static void free_worker(struct host *host)
{
    struct submission *submission, *next;
    struct task *task;
    DL_FOREACH(host->tasks, task)
    {
        for (struct handle *handle = task->handles; handle < task->handles + TASK_FDS; handle++) {
            handle->left = handle->bookmark;
        }
    }
    while (take_visitor(host, true))
        ;
    DL_FOREACH(host->tasks, task)
    {
        for (struct handle *handle = task->handles; handle < task->handles + TASK_FDS; handle++) {
            if (handle->descriptor)
                host_close_handle(host, handle);
            handle->bookmark = handle->left;
        }
    }
    DL_FOREACH_SAFE(host->submissions, submission, next)
    {
        submission_free(submission);
    }
    assert(!host->files);
    written_free(host->written);
}

static bool is_reaped(void *arg, int32_t pid)
{
    const struct task *task;
    DL_FOREACH(((const struct host *)arg)->tasks, task)
    {
        if (family_has(&task->family, pid))
            return false;
    }
    return true;
}

static void start_worker(struct host *host)
{
    host->written = written_new(DEFAULT_COMMIT_MS, (struct written_hooks){.is_reaped = is_reaped, .arg = host});
    host->wakes_ms = UINT64_MAX;
    host->state = WORKER_STARTS;
}

void host_lose_worker(struct mount *mount)
{
    struct host *host = mount->host;
    struct task *task;
    if (!host)
        return;
    if (host->state == WORKER_SERVES)
        host->left_session = written_facts(host->written).session;
    host->faults++;
    free_worker(host);
    start_worker(host);
    DL_FOREACH(host->tasks, task)
    {
        if (task->then)
            task_finish(task, ERR_OUTCOME_UNKNOWN);
    }
}

struct host *host_new(struct mount *mount)
{
    struct host *host = mem_new(sizeof *host);
    host->mount = mount;
    start_worker(host);
    return host;
}

void host_free(struct host *host)
{
    free_worker(host);
    while (host->tasks)
        task_free(host->tasks);
    free(host);
}

bool host_is_idle(const struct host *host)
{
    const struct written_facts facts = written_facts(host->written);
    return !host->files && !facts.has_writes && !facts.has_outputs && !facts.has_readers && !facts.bytes &&
           !facts.old_bytes && written_due_ms(host->written) == UINT64_MAX;
}

uint64_t host_own_session(const struct host *host)
{
    return written_facts(host->written).session;
}

uint64_t host_faults(const struct host *host)
{
    return host->faults;
}
