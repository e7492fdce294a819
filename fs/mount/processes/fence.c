#include "fs/mount/processes/fence.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/base/log.h"
#include "fs/mount/processes/holder.h"
#include "fs/mount/processes/inherited.h"
#include "fs/mount/processes/process.h"
#include "fs/mount/processes/record.h"
#include "proto/base/memory.h"

enum { FIRST = 1 }; /* init: fencing it, or its group, would fence every process */

struct fence {
    int signal;
    struct handover *handover;
    _Atomic bool told;       /* the log has said that some callers are invisible */
    _Atomic uint64_t unseen; /* the last loss that may fence invisible callers; 0: none */
    _Atomic uint64_t losses;
    _Atomic size_t count; /* of the list, for a look without the lock */
    pthread_mutex_t lock;
    struct fenced *list;
    size_t capacity;
};

struct fence *fence_new(int signal, struct handover *handover)
{
    struct fence *fence = mem_new(sizeof *fence);
    fence->signal = signal;
    fence->handover = handover;
    pthread_mutex_init(&fence->lock, NULL);
    atomic_store(&fence->losses, 1);
    atomic_store(&fence->unseen, handover_left(handover)); /* the previous worker may have seen a loss */
    return fence;
}

void fence_free(struct fence *fence)
{
    for (size_t i = 0; i < fence->count; i++)
        if (fence->list[i].pidfd >= 0)
            close(fence->list[i].pidfd);
    pthread_mutex_destroy(&fence->lock);
    free(fence->list);
    free(fence);
}

/* --- the table, locked --- */

static bool is_process(const struct fenced *fenced, pid_t pid)
{
    return fenced->pid == pid && fenced->pidfd >= 0 && !process_ended(fenced->pidfd);
}

static bool has(const struct fence *fence, pid_t pid, pid_t group)
{
    for (size_t i = 0; i < fence->count; i++) {
        const struct fenced *fenced = &fence->list[i];
        if ((group && fenced->group == group) || is_process(fenced, pid))
            return true;
    }
    return false;
}

static bool has_group(const struct fence *fence, pid_t group)
{
    for (size_t i = 0; i < fence->count; i++)
        if (fence->list[i].group == group)
            return true;
    return false;
}

static void fence_append(struct fence *fence, const struct fenced *fenced)
{
    fence->list = mem_reserve(fence->list, &fence->capacity, fence->count + 1, sizeof *fence->list);
    fence->list[fence->count] = *fenced;
    if (!fenced->noted)
        fence->list[fence->count].noted = process_now();
    atomic_store(&fence->count, fence->count + 1);
}

/* Copies the table to the handover, for the next worker. */
static void note_fenced(const struct fence *fence)
{
    struct handover *handover = fence->handover;
    uint32_t next = !atomic_load(&handover->fenced_current);
    size_t count = 0;
    for (; count < fence->count && count < LIMIT_HOLDERS; count++) {
        const struct fenced *fenced = &fence->list[count];
        handover->fenced[next].list[count] =
            (struct handover_fenced){fenced->pidfd >= 0 ? fenced->pid : 0, fenced->group, fenced->noted};
    }
    handover->fenced[next].count = count;
    atomic_store(&handover->fenced_current, next);
}

/* --- who cannot be seen --- */

bool fence_sees(struct mount *mount, pid_t tid)
{
    if (tid)
        return true;
    if (!atomic_exchange(&mount->fence->told, true))
        log_line("processes of another pid namespace use this mount, and cannot be told from each other: what they "
                 "make with {owner} stays until the session ends, and when one loses a lock, none can change anything "
                 "until its file is closed");
    return false;
}

void fence_unseen(struct mount *mount)
{
    atomic_store(&mount->fence->unseen, atomic_fetch_add(&mount->fence->losses, 1) + 1);
}

static bool has_lost_unseen(void *arg, const struct handover_handle *handle)
{
    (void)arg;
    return handle->bits & HANDOVER_LOCK_LOST && !handle->tgid;
}

/* Returns whether a file is still open through which an invisible caller has lost a lock. */
static bool unseen_are_fenced(struct mount *mount)
{
    uint64_t loss = atomic_load(&mount->fence->unseen);
    bool found = loss && handover_each_handle(mount->handover, has_lost_unseen, NULL);
    if (loss && !found) /* unless something more was lost meanwhile */
        atomic_compare_exchange_strong(&mount->fence->unseen, &loss, 0);
    return found;
}

/* --- who is fenced --- */

/* Replaces *process with its parent. Returns false if there is no parent or it cannot be read. */
static bool read_parent(struct process *process)
{
    return process->parent > 0 && process_read(process->parent, process);
}

bool fence_holds(struct mount *mount, pid_t tid)
{
    struct fence *fence = mount->fence;
    struct process process;
    bool fenced = false;
    if (!tid)
        return unseen_are_fenced(mount);
    if (!atomic_load(&fence->count) || !process_read(tid, &process))
        return false;
    for (int i = 0; i < PROCESS_ANCESTORS && !fenced && process.pid != FIRST; i++) {
        pthread_mutex_lock(&fence->lock);
        fenced = has(fence, process.pid, process.group);
        pthread_mutex_unlock(&fence->lock);
        if (!read_parent(&process))
            break;
    }
    return fenced;
}

int fence_check(fuse_req_t req)
{
    struct mount *mount = mount_of(req);
    return fence_holds(mount, fuse_req_ctx(req)->pid) ? ERR_SESSION_EXPIRED : ERR_OK;
}

uint64_t fence_count(struct mount *mount)
{
    return atomic_load(&mount->fence->count);
}

/* --- fencing --- */

/* The processes of the machine at one moment. */
struct snapshot {
    struct mount *mount;
    struct member {
        pid_t pid, parent, group;
        bool fenced;
    } * list;
    size_t count, capacity;
};

static bool note_process(void *arg, const struct process *process)
{
    struct snapshot *snapshot = arg;
    snapshot->list = mem_reserve(snapshot->list, &snapshot->capacity, snapshot->count + 1, sizeof *snapshot->list);
    snapshot->list[snapshot->count++] = (struct member){process->pid, process->parent, process->group, false};
    return false;
}

static int by_pid(const void *a, const void *b)
{
    const struct member *first = a, *second = b;
    return (first->pid > second->pid) - (first->pid < second->pid);
}

static struct member *member_of(const struct snapshot *snapshot, pid_t pid)
{
    const struct member key = {.pid = pid};
    return snapshot->count ? bsearch(&key, snapshot->list, snapshot->count, sizeof key, by_pid) : NULL;
}

/* Marks the processes in the table and the members of its groups, then their children, until no more are found. */
static void mark(struct fence *fence, struct snapshot *snapshot)
{
    bool more = true;
    qsort(snapshot->list, snapshot->count, sizeof *snapshot->list, by_pid);
    pthread_mutex_lock(&fence->lock);
    for (size_t i = 0; i < snapshot->count; i++)
        snapshot->list[i].fenced =
            snapshot->list[i].pid != FIRST && has(fence, snapshot->list[i].pid, snapshot->list[i].group);
    pthread_mutex_unlock(&fence->lock);
    while (more) {
        more = false;
        for (size_t i = 0; i < snapshot->count; i++) {
            const struct member *parent = member_of(snapshot, snapshot->list[i].parent);
            if (snapshot->list[i].fenced || !parent || !parent->fenced)
                continue;
            snapshot->list[i].fenced = more = true;
        }
    }
}

/* Returns whether the process itself is in the table, not only its group or an ancestor. */
static bool is_known(struct fence *fence, pid_t pid)
{
    bool known = false;
    pthread_mutex_lock(&fence->lock);
    for (size_t i = 0; i < fence->count && !known; i++)
        known = is_process(&fence->list[i], pid);
    pthread_mutex_unlock(&fence->lock);
    return known;
}

/* Adds a descendant. */
static void fence_member(struct mount *mount, const struct member *member)
{
    struct fence *fence = mount->fence;
    struct process now;
    struct fenced fenced = {.pid = member->pid, .pidfd = process_open(member->pid)};
    if (fenced.pidfd < 0)
        return;
    if (!process_read(member->pid, &now) || (now.parent != member->parent && now.group != member->group)) {
        close(fenced.pidfd); /* the pid belongs to another process by now */
        return;
    }
    fenced.key = holders_new_key(mount);
    pthread_mutex_lock(&fence->lock);
    fence_append(fence, &fenced);
    pthread_mutex_unlock(&fence->lock);
    record_add(mount->record, &(struct record_holder){fenced.key, fenced.pid, 0, process_now()});
}

/* Returns whether pid is this process or the supervisor, which keeps the mount. */
static bool is_us(pid_t pid)
{
    return pid == getpid() || pid == getppid();
}

/* Saves the table and signals the fenced processes, except pactfs and init. The table must be complete first, because a
 * process that dies of the signal orphans its children. */
static void tell_all(struct fence *fence)
{
    pthread_mutex_lock(&fence->lock);
    note_fenced(fence);
    for (size_t i = 0; i < fence->count; i++) {
        struct fenced *fenced = &fence->list[i];
        if (fence->signal && !fenced->told && fenced->pidfd >= 0 && !is_us(fenced->pid) && fenced->pid != FIRST)
            syscall(SYS_pidfd_send_signal, fenced->pidfd, fence->signal, NULL, 0);
        fenced->told = true;
    }
    pthread_mutex_unlock(&fence->lock);
}

/* Fences one process. A living process is entered with its current group. For a dead one only the group is entered, if
 * it still has members and is not in the table yet. */
static void fence_one(struct mount *mount, struct fenced fenced)
{
    struct fence *fence = mount->fence;
    struct process now;
    if (fenced.pid == FIRST && fenced.pidfd >= 0)
        fenced.group = 0;
    if (fenced.pidfd >= 0 && (fenced.pid == FIRST || process_ended(fenced.pidfd))) {
        close(fenced.pidfd);
        fenced.pidfd = -1;
    }
    if (fenced.pidfd >= 0 && process_read(fenced.pid, &now) && now.group)
        fenced.group = now.group;
    if (!process_group_lives(fenced.group))
        fenced.group = 0;
    pthread_mutex_lock(&fence->lock);
    bool needless = fenced.pidfd < 0 && (!fenced.group || has_group(fence, fenced.group));
    if (!needless)
        fence_append(fence, &fenced);
    pthread_mutex_unlock(&fence->lock);
    if (needless)
        record_remove(mount->record, fenced.key);
    else if (fenced.pidfd >= 0) /* it is alive: record its current group */
        record_add(mount->record, &(struct record_holder){fenced.key, fenced.pid, fenced.group, process_now()});
}

/* Fences the processes that inherited a lock: they hold it just as the process that asked for it does. */
static void fence_inheritors(struct mount *mount, const struct snapshot *snapshot)
{
    struct inherited *inherited = inherited_new(mount);
    for (size_t i = 0; inherited && i < snapshot->count; i++) {
        struct fenced fenced = {.pid = snapshot->list[i].pid};
        if (is_us(fenced.pid) || fenced.pid == FIRST || is_known(mount->fence, fenced.pid))
            continue;
        fenced.pidfd = process_open(fenced.pid);
        if (fenced.pidfd >= 0 && inherited_by(inherited, fenced.pid)) {
            fenced.key = holders_new_key(mount);
            fence_one(mount, fenced);
        } else if (fenced.pidfd >= 0) {
            close(fenced.pidfd);
        }
    }
    inherited_free(inherited);
}

static size_t fence_members(struct mount *mount)
{
    struct snapshot snapshot = {.mount = mount};
    size_t count = 0;
    process_each(note_process, &snapshot);
    fence_inheritors(mount, &snapshot);
    mark(mount->fence, &snapshot);
    for (size_t i = 0; i < snapshot.count; i++) {
        const struct member *member = &snapshot.list[i];
        if (!member->fenced || is_us(member->pid) || member->pid == FIRST)
            continue;
        if (!is_known(mount->fence, member->pid))
            fence_member(mount, member);
        count++;
    }
    free(snapshot.list);
    tell_all(mount->fence);
    return count;
}

/* Fences inheritors and descendants. The holders must be in the table already. */
static void fence_descendants(struct mount *mount)
{
    size_t members = fence_members(mount);
    if (!fence_count(mount))
        return;
    log_line("%zu processes that held something under the lost session, or descend from such, are fenced", members);
    holders_wake(mount);
}

void fence_add(struct mount *mount, const struct fenced *list, size_t count)
{
    for (size_t i = 0; i < count; i++)
        fence_one(mount, list[i]);
    if (count)
        fence_descendants(mount);
}

/* --- what another process had noted --- */

/* Returns whether the group is still the one that was noted. Its leader's start time decides; a group without a leader
 * is taken to be no younger. */
static bool is_noted_group(pid_t group, uint64_t noted)
{
    uint64_t start = process_start(group);
    return process_group_lives(group) && (start == UINT64_MAX || start <= noted);
}

void fence_previous(struct mount *mount)
{
    const struct record_holder *holders;
    size_t count = record_previous_holders(mount->record, &holders);
    for (size_t i = 0; i < count; i++) {
        struct record_holder holder = holders[i];
        holder.key = holders_new_key(mount);
        if (!is_noted_group(holder.group, holder.noted))
            holder.group = 0;
        record_add(mount->record, &holder);
        fence_one(mount, (struct fenced){.key = holder.key,
                                         .pid = holder.pid,
                                         .group = holder.group,
                                         .pidfd = process_open_noted(holder.pid, holder.noted)});
    }
    if (count)
        fence_descendants(mount);
}

/* Processes are identified by pid alone here, because reading /proc/PID/stat could block (process.h). */
void fence_restore(struct mount *mount)
{
    const struct handover *handover = mount->handover;
    uint32_t current = atomic_load(&handover->fenced_current);
    for (size_t i = 0; i < handover->fenced[current].count; i++) {
        const struct handover_fenced *left = &handover->fenced[current].list[i];
        struct fenced fenced = {.key = holders_new_key(mount),
                                .pid = left->pid,
                                .group = left->group && process_group_lives(left->group) ? left->group : 0,
                                .pidfd = left->pid ? process_open(left->pid) : -1,
                                .noted = left->noted,
                                .told = true};
        if (fenced.pidfd < 0 && !fenced.group)
            continue;
        fence_append(mount->fence, &fenced);
        record_add(mount->record, &(struct record_holder){fenced.key, fenced.pid, fenced.group, fenced.noted});
    }
    holders_wake(mount);
}

/* Clears an entry's process and group if they have ended. Returns false if neither is left. */
static bool look_again(struct fenced *fenced)
{
    if (fenced->pidfd >= 0 && process_ended(fenced->pidfd)) {
        close(fenced->pidfd);
        fenced->pidfd = -1;
    }
    if (fenced->group && !process_group_lives(fenced->group))
        fenced->group = 0;
    return fenced->pidfd >= 0 || fenced->group;
}

bool fence_sweep(struct mount *mount)
{
    struct fence *fence = mount->fence;
    size_t kept = 0;
    if (!atomic_load(&fence->count))
        return false;
    pthread_mutex_lock(&fence->lock);
    for (size_t i = 0; i < fence->count; i++) {
        if (look_again(&fence->list[i]))
            fence->list[kept++] = fence->list[i];
        else
            record_remove(mount->record, fence->list[i].key);
    }
    atomic_store(&fence->count, kept);
    note_fenced(fence);
    pthread_mutex_unlock(&fence->lock);
    return kept > 0;
}
