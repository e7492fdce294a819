/* What is read and written through a handle: versions, and what is staged. */
#include <stdlib.h>
#include <string.h>

#include "fs/mount/files/handle.h"
#include "fs/mount/files/writeback.h"
#include "fs/mount/processes/author.h"
#include "replica/os/clock.h"
#include "replica/state/tree_limit.h"

/* --- reading --- */

bool handle_has_data(const struct handle *handle)
{
    return handle->control == CONTROL_NONE || handle->control == CONTROL_DATA;
}

struct data *handle_current(struct handle *handle)
{
    struct data *data = NULL;
    if (!handle_has_data(handle))
        return data_ref(handle->version);
    if (files_removed(handle->mount->files, handle->file, &data))
        return data;
    const struct state *state = client_lock(handle->mount->client);
    const struct node *node = state_node(state, handle->id);
    bool there = node;
    if (there)
        data = data_ref(node_data(node));
    client_unlock(handle->mount->client);
    return there ? data : data_ref(handle->version);
}

struct data *handle_base(struct handle *handle)
{
    struct data *view;
    if (handle->file && files_view(handle->mount, handle, &view))
        return view;
    return handle->in_flight ? data_ref(handle->version) : handle_current(handle);
}

/* Moves the handle to version `to` and takes over that reference. */
static void move_on(struct handle *handle, struct data *to)
{
    data_unref(handle->version);
    handle->version = to;
    handle->at_end = false;
}

/* Returns the newest version, or what the reading process has staged through another handle. */
static struct data *seen_by(struct handle *handle, pid_t tid)
{
    struct looked looked;
    if (handle_has_data(handle) && files_look(handle->mount, handle->ino, tid, &looked))
        return looked.view;
    return handle_current(handle);
}

bool handle_view(struct mount *mount, uint64_t fh, struct data **view)
{
    struct handle *handle = handle_lock(mount, fh);
    if (!handle)
        return false;
    bool staged = handle->stage.open;
    if (staged)
        *view = data_ref(handle->stage.view);
    handle_unlock(handle);
    return staged;
}

/* Moves the handle to the view of the handles joined with it, or to what the pages of a shared file show. Returns
 * whether it did. */
static bool moves_with_others(struct handle *handle)
{
    struct data *view;
    bool shared = handle->file && atomic_load(&handle->file->shared);
    bool staged = !shared && handle->file && files_view(handle->mount, handle, &view);
    if (shared)
        move_on(handle, handle_base(handle));
    if (staged)
        move_on(handle, view);
    return shared || staged;
}

/* Returns whether `longer` begins with all of `data`. Blocks that the versions share are not read. */
static bool is_continued(const struct data *data, const struct data *longer)
{
    char was[LIMIT_BLOCK_BYTES], is[LIMIT_BLOCK_BYTES];
    const bool shares = data_size(data) > LIMIT_BLOCK_BYTES;
    size_t len;
    if (data_size(longer) <= data_size(data))
        return false;
    for (uint64_t offset = 0; offset < data_size(data); offset += sizeof was) {
        if (shares && !data_next_difference(data, longer, &offset, &len))
            break;
        len = data_read(data, offset, was, sizeof was);
        if (data_read(longer, offset, is, len) != len || memcmp(was, is, len) != 0)
            return false;
    }
    return true;
}

/* Moves a reader at the end of its version to the newest one, if the file has only grown. The reader then still sees
 * one version from start to end. If the file was rewritten, the reader gets the end of its own version first. */
static void follow_appends(struct handle *handle, pid_t tid)
{
    struct data *newest = seen_by(handle, tid);
    if (is_continued(handle->version, newest))
        move_on(handle, newest);
    else
        data_unref(newest);
}

/* A read from the start begins with the newest version, not with that of the open: a program may have taken a lock on
 * another file in between. */
struct data *handle_read_from(struct handle *handle, uint64_t offset, size_t len, pid_t tid)
{
    bool shared = moves_with_others(handle);
    if (!shared && handle->stage.open)
        return handle->stage.view;
    bool process_locked = handle_locked_since(handle), committed = atomic_exchange(&handle->moves_on, false);
    /* All three flags were read, so all are cleared. */
    bool anew = atomic_exchange(&handle->locked_anew, false) || process_locked || committed;
    if (shared || handle->in_flight)
        return handle->version;
    if (!offset || offset != handle->next || handle->at_end || anew)
        move_on(handle, seen_by(handle, tid));
    else if (offset + len > data_size(handle->version))
        follow_appends(handle, tid);
    return handle->version;
}

void handle_has_read(struct handle *handle, uint64_t offset, size_t len)
{
    handle->next = offset + len;
    handle->at_end = !len;
}

/* --- writing --- */

/* Returns whether the quotas of the directories above the znode allow this growth. It mirrors
 * replica/state/access/quota.c. */
static bool quota_allows(struct handle *handle, uint64_t growth)
{
    struct node_stat stat;
    bool allowed = true;
    const struct state *state = client_lock(handle->mount->client);
    const struct node *node = state_node(state, handle->id);
    while (node && allowed && (node = node_parent(state, node))) {
        node_stat(node, &stat);
        allowed = !stat.max_bytes || stat.subtree_bytes - stat.size + growth <= stat.max_bytes;
    }
    client_unlock(handle->mount->client);
    return allowed;
}

/* Returns whether the limit of the whole tree allows the file this size. */
static bool tree_allows(struct handle *handle, uint64_t size)
{
    const struct state *state = client_lock(handle->mount->client);
    const struct node *node = state_node(state, handle->id);
    const bool allowed = !node || tree_has_room_for(state, node, size);
    client_unlock(handle->mount->client);
    return allowed;
}

bool file_size_fits(struct mount *mount, uint64_t before, uint64_t after)
{
    const bool fits = state_file_fits(client_lock(mount->client), before, after);
    client_unlock(mount->client);
    return fits;
}

bool handle_lost(const struct handle *handle)
{
    if (handle->orphaned)
        return true;
    bool staged_before = handle->session && handle->session != atomic_load(&handle->mount->own_session);
    return staged_before || atomic_load(&handle->lock_lost);
}

/* Errors that can be foreseen are reported here, at write(2), because shells do not see close() fail. */
int handle_may_stage(struct handle *handle, const struct data *base, uint64_t size, uint64_t len)
{
    struct mount *mount = handle->mount;
    if (!handle->writable)
        return ERR_INVALID;
    if (handle->error)
        return handle->error;
    if (handle_lost(handle))
        return ERR_SESSION_EXPIRED;
    if (files_removed(mount->files, handle->file, NULL))
        return file_size_fits(mount, data_size(base), size) ? ERR_OK : ERR_TOO_BIG;
    int code = mount_writable(mount);
    if (code != ERR_OK)
        return code;
    if (!file_size_fits(mount, data_size(base), size))
        return ERR_TOO_BIG;
    if (atomic_load(&mount->staged_bytes) + len > LIMIT_STAGED_BYTES)
        return ERR_NO_SPACE;
    if (handle_has_data(handle) && size > data_size(base) && !quota_allows(handle, size - data_size(base)))
        return ERR_QUOTA;
    if (handle_has_data(handle) && size > data_size(base) && !tree_allows(handle, size))
        return ERR_TREE_FULL;
    return ERR_OK;
}

/* Brings everything that depends on the stage up to date. */
static void has_staged(struct handle *handle, uint64_t bytes_before)
{
    struct mount *mount = handle->mount;
    atomic_fetch_add(&mount->staged_bytes, handle->stage.bytes - bytes_before);
    if (!handle->session)
        handle->session = atomic_load(&mount->own_session);
    handle->discarded = false;
    if (handle->dropped && !handle->kept) {
        handle->kept = true;
        handle_ref(handle);
    }
    handle_mark(handle, HANDOVER_STAGED, true);
    files_stage(mount->files, handle);
    if (handle->written && !handle->written_ns) { /* The interval counts from the first write, not from the open. */
        handle->written_ns = clock_ns();
        writeback_remove(mount->writeback, handle);
    }
    writeback_add(mount->writeback, handle);
}

/* Returns whether the whole file is being rewritten. If one write then fails, the rest must not become the new
 * version. */
static bool replaces(const struct handle *handle)
{
    return handle->unborn || (handle->stage.truncated && handle->stage.low == 0);
}

static int truncate_to(struct handle *handle, uint64_t size)
{
    struct data *base = handle->stage.open ? data_ref(handle->stage.view) : handle_base(handle);
    uint64_t before = handle->stage.bytes;
    int code = handle_may_stage(handle, base, size, 0);
    if (code == ERR_OK)
        code = stage_truncate(&handle->stage, base, size);
    if (code == ERR_OK)
        has_staged(handle, before);
    data_unref(base);
    return code;
}

/* Truncates again if another process's commit took over this handle's truncation to zero. The handle's writes are still
 * a version of their own: they replace the whole file and are not mixed into it. */
static int cut_anew(struct handle *handle)
{
    if (!handle->cut_taken)
        return ERR_OK;
    handle->cut_taken = false;
    handle->anew = true;
    return truncate_to(handle, 0);
}

int handle_write(struct handle *handle, uint64_t offset, const void *at, size_t len)
{
    int cut = cut_anew(handle);
    if (cut)
        return cut;
    struct data *base = handle->stage.open ? data_ref(handle->stage.view) : handle_base(handle);
    uint64_t before = handle->stage.bytes;
    int code = handle_may_stage(handle, base, offset + len, len);
    if (code == ERR_OK)
        code = stage_write(&handle->stage, base, offset, at, len);
    if (code == ERR_OK) {
        handle->written = true;
        has_staged(handle, before);
    }
    if (code == ERR_OK && handle->check) /* Invalid text is refused now, and again at the commit, as it stays staged. */
        code = handle->check(handle);
    if (code != ERR_OK && replaces(handle))
        handle->error = code;
    data_unref(base);
    return code;
}

int handle_truncate(struct handle *handle, uint64_t size)
{
    int code = cut_anew(handle);
    return code != ERR_OK ? code : truncate_to(handle, size);
}

int handle_resize(struct handle *handle, uint64_t size)
{
    bool written = handle->written;
    handle->sized = size;
    handle->written = true;
    int code = handle_truncate(handle, size);
    if (code != ERR_OK)
        handle->written = written;
    return code;
}

/* The replicas have accepted the size, so no limit applies here. */
void handle_follow_size(struct handle *handle, uint64_t size)
{
    const uint64_t before = handle->stage.bytes;
    if (handle->stage.open && stage_truncate(&handle->stage, NULL, size) == ERR_OK)
        has_staged(handle, before);
}

/* Empties the handle's stage, and moves its content to *stage if that is not NULL. */
void handle_give(struct handle *handle, struct stage *stage)
{
    struct mount *mount = handle->mount;
    atomic_fetch_sub(&mount->staged_bytes, handle->stage.bytes);
    if (stage) {
        *stage = handle->stage;
        handle->stage = (struct stage){0};
    } else {
        stage_clear(&handle->stage);
    }
    handle->written = handle->sized = handle->anew = handle->mixed = false;
    handle->session = handle->written_ns = 0;
    writeback_remove(mount->writeback, handle);
    if (handle->kept)
        handle_unref(handle); /* The caller has its own reference. */
    handle->kept = false;
}

void handle_take(struct handle *handle, struct stage *stage)
{
    if (handle->stage.open) {
        data_unref(handle->version);
        handle->version = data_ref(handle->stage.view);
    }
    handle->in_flight = true;
    handle->sent_ns = handle->written_ns;
    stage_copy(&handle->stage, &handle->sent);
    /* The bytes count until they are answered. A full queue then fails a write(2), and not a close(2). */
    handle->sent_bytes = handle->stage.bytes;
    atomic_fetch_add(&handle->mount->staged_bytes, handle->sent_bytes);
    handle->unborn = false;
    handle_give(handle, stage);
    files_commit(handle->mount->files, handle);
}

void handle_restage(struct handle *handle, struct stage *stage)
{
    uint64_t before = handle->stage.bytes;
    int64_t mtime_ns;
    if (!stage->open)
        return;
    const bool keeps_mtime = files_staged_mtime(handle->mount->files, handle, &mtime_ns);
    stage_resume(&handle->stage, stage);
    handle->written = true;
    has_staged(handle, before);
    if (keeps_mtime)
        files_keep_mtime(handle->mount->files, handle);
}

void handle_settle(struct handle *handle)
{
    handle->in_flight = false;
    atomic_fetch_sub(&handle->mount->staged_bytes, handle->sent_bytes);
    handle->sent_ns = handle->sent_bytes = 0;
    writeback_wake(handle->mount->writeback, handle->ino);
    stage_clear(&handle->sent);
    if (handle->file)
        files_end_commit(handle->mount->files, handle);
    if (handle_has_data(handle))
        move_on(handle, handle_current(handle));
}

void handle_discard(struct handle *handle)
{
    handle_give(handle, NULL);
    files_stage(handle->mount->files, handle);
    writeback_wake(handle->mount->writeback, handle->ino);
}

/* The author is looked up once for each commit and writer. That notices an execve between the open and the write, as in
 * a shell's redirection. The kernel names no caller when it writes a mapped page. */
void handle_set_writer(struct handle *handle, fuse_req_t req)
{
    const pid_t tid = fuse_req_ctx(req)->pid;
    if (tid && (tid != handle->writer || !handle->written_ns))
        handle->author = author_of(req);
    handle->writer = tid;
}

bool handle_owes(const struct handle *handle)
{
    return handle->stage.open || handle->unborn;
}
