#include "fs/mount/files/file.h"

#include <pthread.h>
#include <stdlib.h>
#include <utlist.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/files/writeback.h"
#include "fs/mount/processes/process.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/os/clock.h"

enum {
    RECENT_FAMILIES = 32,
    FAMILY_TRUST_MS = 100, /* A thread's id is assumed not to be reused within this time. */
};

struct recent_family {
    pid_t tid;
    uint64_t read_ms;
    struct family family;
};

struct files {
    pthread_mutex_t lock;
    pthread_cond_t released; /* A file is no longer closing. */
    struct written written;
    struct file *table, *closing;
    struct unnamed_room unnamed;
    uint64_t wakes_ms;                              /* When the thread of writeback.h calls files_tick next. */
    struct recent_family families[RECENT_FAMILIES]; /* Indexed by tid % RECENT_FAMILIES. */
};

struct files *files_new(uint32_t commit_ms)
{
    struct files *files = mem_new(sizeof *files);
    pthread_mutex_init(&files->lock, NULL);
    condition_init(&files->released);
    files->written.interval_ms = commit_ms ? commit_ms : DEFAULT_COMMIT_MS;
    files->wakes_ms = UINT64_MAX;
    return files;
}

void files_free(struct files *files)
{
    pthread_cond_destroy(&files->released);
    pthread_mutex_destroy(&files->lock);
    free(files);
}

/* --- the lock --- */

struct written *files_lock(struct mount *mount)
{
    pthread_mutex_lock(&mount->files->lock);
    return &mount->files->written;
}

void files_unlock(struct mount *mount)
{
    struct files *files = mount->files;
#ifdef PACT_CHECKS
    written_check(&files->written);
#endif
    atomic_store_explicit(&mount->staged_bytes, files->written.bytes, memory_order_relaxed);
    if (written_due_ms(&files->written) < files->wakes_ms) {
        files->wakes_ms = written_due_ms(&files->written);
        writeback_schedule(mount->writeback, files->wakes_ms);
    }
    pthread_mutex_unlock(&files->lock);
}

struct written *files_machine(struct mount *mount)
{
    return &mount->files->written;
}

struct unnamed_room *files_unnamed_room(struct mount *mount)
{
    return &mount->files->unnamed;
}

bool files_have_outputs(const struct mount *mount)
{
    return mount->files->written.to_send || mount->files->written.to_answer;
}

void files_tick(struct mount *mount)
{
    const bool reachable = mount_writable(mount) == ERR_OK;
    written_tick(files_lock(mount), clock_ms(), reachable);
    mount->files->wakes_ms = UINT64_MAX;
    files_unlock(mount);
}

/* --- callers --- */

struct family family_of_thread(pid_t tid)
{
    return (struct family){tid > 0, {tid}};
}

struct family family_read(struct mount *mount, pid_t tid)
{
    struct recent_family *slot = &mount->files->families[(uint32_t)tid % RECENT_FAMILIES];
    struct process process;
    pthread_mutex_lock(&mount->files->lock);
    struct recent_family recent = *slot;
    pthread_mutex_unlock(&mount->files->lock);
    if (recent.tid == tid && clock_ms() < recent.read_ms + FAMILY_TRUST_MS)
        return recent.family;
    recent = (struct recent_family){.tid = tid, .read_ms = clock_ms()};
    for (pid_t next = tid; recent.family.count < LIMIT_FAMILY && process_read(next, &process); next = process.parent)
        recent.family.pids[recent.family.count++] = process.pid;
    if (!recent.family.count)
        return family_of_thread(tid);
    pthread_mutex_lock(&mount->files->lock);
    *slot = recent;
    pthread_mutex_unlock(&mount->files->lock);
    return recent.family;
}

struct actor actor_now(struct author author)
{
    return (struct actor){.author = author, .now_ms = clock_ms(), .wall_ns = clock_wall_ns()};
}

void files_trace(struct mount *mount, const struct file *file, enum kinship kinship, struct family *family)
{
    const struct written_file *written = file ? &file->written : NULL;
    if (!family->count || !written_has_foreign(&mount->files->written, written, family, kinship == KINSHIP_WHOLE))
        return;
    files_unlock(mount);
    *family = family_read(mount, family->pids[0]);
    files_lock(mount);
}

/* --- the table --- */

static struct file *find_open(struct files *files, fuse_ino_t ino)
{
    struct file *file;
    HASH_FIND(hh, files->table, &ino, sizeof ino, file);
    return file;
}

struct file *files_find(struct mount *mount, fuse_ino_t ino)
{
    return find_open(mount->files, ino);
}

void files_put(struct mount *mount, struct file *file)
{
    struct files *files = mount->files;
    const struct committed *committed = &file->written.committed;
    if (--file->handles)
        return;
    if (committed->state == FILE_REMOVED) /* An O_PATH descriptor may open it again. */
        inodes_set_data(mount->inodes, file->ino, committed->data);
    files_set_closing(mount, file, false);
    unnamed_room_count(&files->unnamed, file, 0);
    if (committed->state != FILE_TEXT)
        HASH_DEL(files->table, file);
    written_free_file(&files->written, &file->written);
    free(file);
}

struct file *files_enter(struct mount *mount, fuse_ino_t ino, pid_t tid, enum kinship kinship, struct family *family)
{
    files_lock(mount);
    struct file *file = files_find(mount, ino);
    *family = family_of_thread(tid);
    if (!file) {
        files_unlock(mount);
        return NULL;
    }
    file->handles++;
    files_trace(mount, file, kinship, family);
    return file;
}

void files_leave(struct mount *mount, struct file *file)
{
    files_put(mount, file);
    files_unlock(mount);
}

/* Returns the znode as the tree has it. If the tree lacks the znode, the result is `missing`. */
static struct committed committed_of(const struct state *state, uint64_t id, struct committed missing)
{
    const struct node *node = state_node(state, id);
    struct node_stat stat;
    if (!node)
        return missing;
    node_stat(node, &stat);
    return (struct committed){
        stat.unborn_of ? FILE_UNBORN : FILE_NAMED,      node_data(node), stat.mtime_ns, stat.rewrites,
        state_version(state) >= STATE_VERSION_REWRITES, stat.mzxid};
}

static bool is_unnamed(const struct file *file)
{
    return file && (file->written.committed.state == FILE_REMOVED || file->written.committed.state == FILE_LOST);
}

static void set_committed(struct files *files, struct file *file, struct committed now)
{
    const bool was_unnamed = is_unnamed(file);
    written_changed(&files->written, &file->written, now);
    if (is_unnamed(file) != was_unnamed)
        unnamed_room_count(&files->unnamed, file, was_unnamed ? 0 : data_size(file->written.committed.data));
}

/* A file that is open already follows the tree here too. No change reports that its content has been fetched, or that
 * its directory has come back into the key's grant. */
struct file *files_open(struct mount *mount, fuse_ino_t ino, uint64_t id, struct data *data)
{
    const bool is_text = control_is(ino) && control_kind(ino) != CONTROL_DATA;
    const struct committed given = {.state = is_text ? FILE_TEXT : FILE_REMOVED, .data = data};
    const struct state *state = client_lock(mount->client);
    files_lock(mount);
    struct file *file = is_text ? NULL : files_find(mount, ino);
    if (!file) {
        file = mem_new(sizeof *file);
        file->ino = ino;
        file->id = id;
        if (!is_text)
            HASH_ADD(hh, mount->files->table, ino, sizeof file->ino, file);
    }
    file->handles++;
    set_committed(mount->files, file, is_text ? given : committed_of(state, id, given));
    files_unlock(mount);
    client_unlock(mount->client);
    return file;
}

static void follow_file(struct mount *mount, const struct state *state, struct file *file, bool lost)
{
    const struct committed missing = {.state = lost ? FILE_LOST : FILE_REMOVED};
    if (file)
        set_committed(mount->files, file, committed_of(state, file->id, missing));
}

void files_changed(struct mount *mount, const struct changes *changes)
{
    const struct state *state = client_lock(mount->client);
    files_lock(mount);
    for (size_t i = 0; changes && mount->files->table && i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        if (change->kind != CHANGE_DATA && change->kind != CHANGE_CREATE && change->kind != CHANGE_DELETE)
            continue;
        const bool lost =
            change->kind == CHANGE_DELETE && change->unborn && changes_have(changes, CHANGE_SESSION_CLOSE);
        follow_file(mount, state, files_find(mount, inode_of(mount, change->id)), lost);
        follow_file(mount, state, files_find(mount, control_ino(CONTROL_DATA, change->id)), false);
    }
    for (struct file *file = changes ? NULL : mount->files->table; file; file = file->hh.next)
        follow_file(mount, state, file, false);
    files_unlock(mount);
    client_unlock(mount->client);
}

bool files_name(struct mount *mount, fuse_ino_t ino, uint64_t id, struct data **last)
{
    struct files *files = mount->files;
    const struct state *state = client_lock(mount->client);
    files_lock(mount);
    struct file *file = files_find(mount, ino);
    const bool open = is_unnamed(file);
    if (open) {
        *last = data_ref(file->written.committed.data);
        HASH_DEL(files->table, file);
        file->ino = file->id = id;
        HASH_ADD(hh, files->table, ino, sizeof file->ino, file);
        follow_file(mount, state, file, false);
    }
    files_unlock(mount);
    client_unlock(mount->client);
    return open;
}

/* --- questions --- */

/* Returns a copy of the file's state, whose pointers must not be followed. Its generation is 0 if it is not open. */
static struct written_file glance(struct files *files, fuse_ino_t ino)
{
    pthread_mutex_lock(&files->lock);
    const struct file *file = find_open(files, ino);
    const struct written_file copy = file ? file->written : (struct written_file){0};
    pthread_mutex_unlock(&files->lock);
    return copy;
}

bool files_is_open(struct files *files, fuse_ino_t ino)
{
    return glance(files, ino).generation;
}

bool files_is_deleting(struct files *files, fuse_ino_t ino)
{
    return glance(files, ino).committed.state == FILE_DELETING;
}

bool files_has_writers(struct files *files, fuse_ino_t ino)
{
    return glance(files, ino).writers;
}

bool files_in_flux(struct files *files, fuse_ino_t ino)
{
    const struct written_file file = glance(files, ino);
    return file.writers || file.behind || file.versions;
}

bool files_is_unnamed(struct files *files, fuse_ino_t ino, struct data **last)
{
    pthread_mutex_lock(&files->lock);
    const struct file *file = find_open(files, ino);
    const bool unnamed = is_unnamed(file);
    if (unnamed)
        *last = data_ref(file->written.committed.data);
    pthread_mutex_unlock(&files->lock);
    return unnamed;
}

uint64_t files_kernel_size(struct mount *mount, fuse_ino_t ino)
{
    files_lock(mount);
    struct file *file = files_find(mount, ino);
    const struct pending_version *version;
    uint64_t content = file ? data_size(file->written.committed.data) : 0;
    const uint64_t size = file ? written_kernel_size(&file->written, content) : 0;
    DL_FOREACH((file ? file->written.versions : NULL), version)
    {
        content = number_max(content, data_size(version->stage.view));
    }
    files_unlock(mount);
    return size > content ? size : 0;
}

bool files_show(struct mount *mount, fuse_ino_t ino, pid_t tid, struct node_stat *stat)
{
    struct family family;
    struct file *file = files_enter(mount, ino, tid, KINSHIP_WHOLE, &family);
    if (!file)
        return false;
    const bool differs = written_stat(&file->written, &family, stat);
    files_leave(mount, file);
    return differs;
}

/* Returns false if no open file has content that a reader could keep. It looks at a few files only. */
static bool has_reader(const struct files *files)
{
    enum { LOOKED_AT = 8 };
    const struct file *file = files->table;
    for (unsigned i = 0; file && i < LOOKED_AT && !data_size(file->written.committed.data); i++)
        file = file->hh.next;
    return file;
}

void files_locked(struct mount *mount, pid_t tid, bool certain)
{
    const bool matters = files_lock(mount)->behind || has_reader(mount->files);
    files_unlock(mount);
    if (!matters)
        return;
    const struct family family = family_read(mount, tid);
    written_locked(files_lock(mount), &family, certain);
    files_unlock(mount);
}

/* --- commits that wait for a RELEASE --- */

void files_set_closing(struct mount *mount, struct file *file, bool closing)
{
    struct files *files = mount->files;
    if (file->closing_ms) {
        DL_DELETE2(files->closing, file, closing_prev, closing_next);
        pthread_cond_broadcast(&files->released);
    }
    file->closing_ms = closing ? clock_ms() + UNBORN_WAIT_MS : 0;
    if (closing)
        DL_APPEND2(files->closing, file, closing_prev, closing_next);
}

/* Returns the closing file with this inode, or else the one that was closed last, but not after `until_ms`. */
static const struct file *find_closing(struct files *files, fuse_ino_t ino, uint64_t until_ms)
{
    const struct file *file = ino ? find_open(files, ino) : files->closing ? files->closing->closing_prev : NULL;
    while (!ino && file && file->closing_ms > until_ms)
        file = file == files->closing ? NULL : file->closing_prev;
    return file && file->closing_ms <= until_ms && file->closing_ms > clock_ms() ? file : NULL;
}

void files_wait_closing(struct files *files, fuse_ino_t ino)
{
    pthread_mutex_lock(&files->lock);
    const uint64_t until_ms = files->closing ? clock_ms() + UNBORN_WAIT_MS : 0;
    for (const struct file *file; until_ms && (file = find_closing(files, ino, until_ms));) {
        const struct timespec until = clock_at_ms(file->closing_ms);
        pthread_cond_timedwait(&files->released, &files->lock, &until);
    }
    pthread_mutex_unlock(&files->lock);
}
