#include <assert.h>
#include <stdlib.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "proto/os/clock.h"
#include "tests/sim/files/host.h"
#include "tests/sim/files/job.h"

/* --- tasks --- */

struct task *task_new(struct host *host, int32_t pid, void (*done)(void *arg, int code), void *arg)
{
    struct task *task = mem_new(sizeof *task);
    *task = (struct task){.host = host, .family = {.count = 1, .pids = {pid}}, .done = done, .arg = arg};
    DL_APPEND(host->tasks, task);
    return task;
}

void task_free(struct task *task)
{
    DL_DELETE(task->host->tasks, task);
    free(task);
}

void task_fork(struct task *task, int32_t pid)
{
    const int32_t parent = task->family.pids[task->family.count - 1];
    task->family =
        pid ? (struct family){.count = 2, .pids = {pid, parent}} : (struct family){.count = 1, .pids = {parent}};
}

unsigned task_flags(const struct task *task, unsigned fd)
{
    return task->handles[fd].flags;
}

bool task_has_lost(const struct task *task, unsigned fd)
{
    return written_descriptor_facts(task->handles[fd].descriptor).error;
}

static struct written *machine(const struct task *task)
{
    return host_machine(task->host);
}

static int ran(struct task *task, int code)
{
    task->visit.began_ms = 0;
    host_run(task->host);
    return code;
}

uint64_t task_waited_ms(const struct task *task)
{
    return task->visit.began_ms ? clock_ms() - task->visit.began_ms : 0;
}

static struct visit *visit_of(struct task *task, enum visit_kind kind)
{
    task->visit = (struct visit){.kind = kind,
                                 .may_wait = true,
                                 .thread = task->family.pids[0],
                                 .family = task->family,
                                 .began_ms = task->visit.began_ms};
    return &task->visit;
}

static int queue_visit(struct task *task, uint64_t id)
{
    task->visited = host_open_file(task->host, id);
    task->then = task_finish;
    written_queue(machine(task), task->visited->written, &task->visit);
    host_run(task->host);
    return CALL_WAITS;
}

/* --- names --- */

static struct where in_root(const char *name)
{
    return (struct where){ROOT_ID, bytes_of_text(name)};
}

/* The id is 0 if there is no such name. */
static struct node_stat look_up(const struct task *task, const char *name)
{
    struct node_stat stat = {0};
    int code;
    const struct node *node = state_find(mount_tree(task->host->mount), in_root(name), &code);
    if (node)
        node_stat(node, &stat);
    return stat;
}

static struct written_file *open_file_named(const struct task *task, const char *name)
{
    const struct host_file *file = host_find_file(task->host, look_up(task, name).id);
    return file ? file->written : NULL;
}

static void submit_awaited(struct task *task, int code)
{
    if (code == ERR_OK)
        task_submit(task, &task->request, task->sent);
    else
        task_finish(task, code);
}

/* Submits the request after the writes that must precede it. */
static int announce(struct task *task, struct announcement announcement, struct request request, task_step *sent)
{
    const struct actor actor = task_actor(task);
    task->request = request;
    task->sent = sent;
    task->waiter = (struct waiter){.final = request.kind == OP_UNLOCK};
    rewrites_announced(task->host->mount);
    written_announce(machine(task), &announcement, &actor, &task->waiter);
    return task_await(task, submit_awaited);
}

static void finish_locking(struct task *task, int code)
{
    if (code == ERR_OK)
        written_locked(machine(task), &task->family, task->request.kind == OP_LOCK);
    task_finish(task, ran(task, code));
}

int call_mkdir(struct task *task, const char *name)
{
    const struct op_create create = {
        .at = in_root(name), .kind = KIND_DIRECTORY, .mode = 0755, .lifetime.ephemeral = true};
    return announce(task, (struct announcement){0}, (struct request){.kind = OP_CREATE, .create = create},
                    finish_locking);
}

int call_remove(struct task *task, const char *name, uint64_t id)
{
    const struct op_delete delete = {.at = in_root(name), .version = NO_VERSION_CHECK, .expect_id = id};
    return announce(task, (struct announcement){.doomed = open_file_named(task, name), .releases = true},
                    (struct request){.kind = OP_DELETE, .delete = delete}, task_finish);
}

int call_rename(struct task *task, const char *from, const char *to)
{
    const struct announcement announcement = {.named = {open_file_named(task, from)},
                                              .doomed = open_file_named(task, to)};
    const struct op_rename rename = {.from = in_root(from), .to = in_root(to)};
    return announce(task, announcement, (struct request){.kind = OP_RENAME, .rename = rename}, task_finish);
}

int call_provide(struct task *task, const char *name, uint32_t mode, struct bytes content)
{
    const struct op_create create = {
        .at = in_root(name), .kind = KIND_FILE, .mode = mode, .open_existing = true, .data = content};
    if (look_up(task, name).id)
        return ERR_OK;
    return task_submit(task, &(struct request){.kind = OP_CREATE, .create = create}, task_finish);
}

int call_edit_elsewhere(struct task *task, const char *name, struct edit edit)
{
    const struct op_write write = {.at = in_root(name), .version = NO_VERSION_CHECK, .edits = &edit, .count = 1};
    return task_submit(task, &(struct request){.kind = OP_WRITE, .write = write}, task_finish);
}

/* --- locks --- */

int call_announce(struct task *task)
{
    const struct actor actor = task_actor(task);
    task->waiter = (struct waiter){0};
    rewrites_announced(task->host->mount);
    written_announce(machine(task), &(struct announcement){.releases = true}, &actor, &task->waiter);
    return task_await(task, task_finish);
}

int call_lock(struct task *task, const char *name)
{
    const uint64_t owner = (uint64_t)task->family.pids[0];
    const struct op_lock lock = {.id = look_up(task, name).id,
                                 .space = LOCK_FLOCK,
                                 .exclusive = true,
                                 .owner = owner,
                                 .handle = owner,
                                 .end = UINT64_MAX};
    task->request = (struct request){.kind = OP_LOCK, .lock = lock};
    return task_submit(task, &task->request, finish_locking);
}

int call_unlock(struct task *task, const char *name)
{
    const struct op_unlock unlock = {.id = look_up(task, name).id,
                                     .scope = UNLOCK_OWNER,
                                     .space = LOCK_FLOCK,
                                     .owner = (uint64_t)task->family.pids[0]};
    return announce(task, (struct announcement){.releases = true},
                    (struct request){.kind = OP_UNLOCK, .unlock = unlock}, task_finish);
}

/* --- attributes --- */

int call_stat(struct task *task, const char *name, struct node_stat *stat)
{
    struct written_file *file = open_file_named(task, name);
    *stat = look_up(task, name);
    if (file)
        written_stat(file, stat);
    return ran(task, stat->id ? ERR_OK : ERR_NO_NODE);
}

int call_chmod(struct task *task, const char *name, uint32_t mode)
{
    const struct actor actor = task_actor(task);
    const struct op_set_attr set = {.at = in_root(name), .aversion = NO_VERSION_CHECK, .mask = ATTR_MODE, .mode = mode};
    struct written_file *file = open_file_named(task, name);
    if (file && written_set_attr(file, &actor, &set, true))
        return ran(task, ERR_OK);
    task->request = (struct request){.kind = OP_SET_ATTR, .set_attr = set};
    task->sent = task_finish;
    task->waiter = (struct waiter){0};
    if (file)
        written_settle(machine(task), file, &actor, &task->waiter);
    return task_await(task, submit_awaited);
}

/* --- opening --- */

static int may_write(struct task *task, struct handle *handle)
{
    const int code = written_report(machine(task), handle->descriptor);
    if (code != ERR_OK || handle->orphaned)
        return code != ERR_OK ? code : ERR_SESSION_EXPIRED;
    return client_writable(task->host->mount->client);
}

static void open_handle(struct task *task, struct handle *handle, uint64_t id, unsigned flags, bool creates)
{
    const struct actor actor = task_actor(task);
    struct host_file *file = host_open_file(task->host, id);
    assert(!handle->flags);
    *handle = (struct handle){.file = file, .id = id, .flags = flags};
    handle->mode = (struct open_mode){.opener = task->family.pids[0],
                                      .reads = flags & OPEN_READ,
                                      .writes = flags & OPEN_WRITE,
                                      .unconfirmed = !creates && flags & (OPEN_TRUNCATE | OPEN_APPEND),
                                      .creates = creates};
    handle->descriptor =
        written_open(machine(task), file->written, handle, &handle->bookmark, &handle->mode, actor.author);
    if (flags & OPEN_TRUNCATE)
        written_empty(machine(task), handle->descriptor, &actor, task->family.pids[0]);
}

static bool open_waits(struct task *task, struct written_file *file, unsigned flags)
{
    if (flags & OPEN_TRUNCATE)
        return written_must_wait(machine(task), file, visit_of(task, VISIT_EMPTIES));
    return flags & OPEN_READ && (written_must_wait(machine(task), file, visit_of(task, VISIT_OPENS)) ||
                                 written_must_wait(machine(task), file, visit_of(task, VISIT_LOOKS)));
}

int call_open(struct task *task, unsigned fd, const char *name, unsigned flags)
{
    const uint64_t id = look_up(task, name).id;
    const int code = !id ? ERR_NO_NODE : flags & OPEN_WRITE ? client_writable(task->host->mount->client) : ERR_OK;
    struct written_file *file = open_file_named(task, name);
    if (code == ERR_OK && file && open_waits(task, file, flags))
        return queue_visit(task, id);
    if (code == ERR_OK)
        open_handle(task, &task->handles[fd], id, flags, false);
    return ran(task, code);
}

static void finish_create(struct task *task, int code)
{
    if (code == ERR_OK && !state_node(mount_tree(task->host->mount), task->id))
        code = ERR_NO_NODE;
    if (code == ERR_OK)
        open_handle(task, task->handle, task->id, task->flags, true);
    task_finish(task, ran(task, code));
}

int call_create(struct task *task, unsigned fd, const char *name, unsigned flags)
{
    const struct op_create create = {.at = in_root(name), .kind = KIND_FILE, .mode = 0644, .unborn = true};
    task->handle = &task->handles[fd];
    task->flags = flags;
    return announce(task, (struct announcement){0}, (struct request){.kind = OP_CREATE, .create = create},
                    finish_create);
}

/* --- reading and writing --- */

size_t task_peek(struct task *task, const char *name, void *to, size_t len)
{
    struct handle handle = {0};
    struct data *data = NULL;
    open_handle(task, &handle, look_up(task, name).id, OPEN_READ | OPEN_WRITE, false);
    (void)written_read(machine(task), handle.descriptor, &(struct visit){0}, 0, len, &data);
    host_close_handle(task->host, &handle);
    const size_t size = data_size(data);
    data_read(data, 0, to, len);
    data_unref(data);
    return size;
}

int call_read(struct task *task, unsigned fd, uint64_t offset, void *to, size_t *len)
{
    struct data *data = NULL;
    const int code =
        written_read(machine(task), task->handles[fd].descriptor, visit_of(task, VISIT_LOOKS), offset, *len, &data);
    if (code == ERR_BUSY)
        return queue_visit(task, task->handles[fd].id);
    *len = data_read(data, offset, to, *len);
    data_unref(data);
    return ran(task, code);
}

void call_fstat(struct task *task, unsigned fd, uint64_t position, struct node_stat *stat)
{
    const struct handle *handle = &task->handles[fd];
    const struct node *node = state_node(mount_tree(task->host->mount), task->handles[fd].id);
    *stat = (struct node_stat){0};
    if (node)
        node_stat(node, stat);
    written_stat(handle->file->written, stat);
    (void)written_fstat(machine(task), handle->descriptor, &(struct visit){.family = task->family}, position, stat);
    host_run(task->host);
}

int call_write(struct task *task, unsigned fd, uint64_t offset, struct bytes bytes)
{
    const struct actor actor = task_actor(task);
    struct handle *handle = &task->handles[fd];
    int code = may_write(task, handle);
    if (code == ERR_OK && handle->flags & OPEN_APPEND) {
        task->waiter = (struct waiter){.append = bytes};
        written_append(machine(task), handle->descriptor, &actor, &task->waiter);
        return task_await(task, task_finish);
    }
    if (code == ERR_OK)
        code = written_write(machine(task), handle->descriptor, &actor, offset, bytes);
    if (code != ERR_OK)
        written_refused(machine(task), handle->descriptor, code);
    return ran(task, code);
}

int call_ftruncate(struct task *task, unsigned fd, uint64_t size)
{
    const struct actor actor = task_actor(task);
    struct handle *handle = &task->handles[fd];
    const int code = may_write(task, handle);
    return ran(task, code != ERR_OK ? code : written_resize(machine(task), handle->descriptor, &actor, size));
}

int call_fallocate(struct task *task, unsigned fd, uint64_t size)
{
    const struct actor actor = task_actor(task);
    const int code = may_write(task, &task->handles[fd]);
    return ran(task, code != ERR_OK ? code : written_grow(machine(task), task->handles[fd].descriptor, &actor, size));
}

int call_fsync(struct task *task, unsigned fd)
{
    struct descriptor *descriptor = task->handles[fd].descriptor;
    task->waiter = (struct waiter){.final = true, .code = written_report(machine(task), descriptor)};
    written_sync(machine(task), descriptor, &task->family, &task->waiter);
    return task_await(task, task_finish);
}

/* --- closing: the kernel sends FLUSH, whose result the process gets, and then RELEASE --- */

static void finish_close(struct task *task, int code)
{
    (void)code;
    written_removal_ended(task->handle->file->written);
    host_close_handle(task->host, task->handle);
    task->handle->flags = 0;
    task_finish(task, ran(task, task->code));
}

static void finish_release(struct task *task, int code)
{
    const struct actor actor = task_actor(task);
    const struct op_delete delete = {.at.id = task->handle->id, .type = DELETE_OWNED, .version = NO_VERSION_CHECK};
    const bool deletes = written_released(machine(task), task->handle->descriptor, actor.author);
    host_run(task->host);
    if (deletes)
        task_submit(task, &(struct request){.kind = OP_DELETE, .delete = delete}, finish_close);
    else
        finish_close(task, code);
}

static void finish_flush(struct task *task, int code)
{
    enum pages_fate pages;
    (void)code;
    task->code = written_flushed(machine(task), task->handle->descriptor, &pages);
    (void)written_release(machine(task), task->handle->descriptor, false, &task->waiter);
    task_await(task, finish_release);
}

/* The opener closes its only duplicate. Now and then /proc does not show that. */
int call_close(struct task *task, unsigned fd, bool killed)
{
    task->handle = &task->handles[fd];
    struct flush flush = {.family = {.count = 1, .pids = {task->handle->mode.opener}}};
    for (enum question asked;
         (asked = written_flush(machine(task), task->handle->descriptor, &flush, &task->waiter));) {
        const bool is_hidden = asked != ASK_KILLED && asked != ASK_SHARED && chance(task->host->mount->cluster, 100);
        flush.answers[asked] = is_hidden ? ANSWER_UNKNOWN : answer_if(asked == ASK_KILLED && killed);
    }
    return task_await(task, finish_flush);
}
