#include "fs/mount/events/ghost_versions.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/events/ghost_thread.h"
#include "fs/mount/versions/versions.h"
#include "proto/os/clock.h"

enum { NAME_BYTES = 24 };

/* Tells the handlers which version the change's name leads to. That is the change's id. */
static void show_version(struct ghost_thread *thread, const struct ghost_change *touch)
{
    mutex_lock(&thread->lock);
    thread->change = touch;
    mutex_unlock(&thread->lock);
}

static bool closes(const struct ghost_change *touch)
{
    return touch->kind == GHOST_DATA && !touch->stays_open;
}

/* These calls raise the same events as those in ghost_perform.c. A running program cannot be opened for writing. */
static void touch_in_place(int at, const struct ghost_change *touch)
{
    const struct timespec times[2] = {{.tv_nsec = touch->kind == GHOST_ATTR ? UTIME_NOW : UTIME_OMIT},
                                      {.tv_nsec = UTIME_NOW}};
    const int fd = closes(touch) ? ghost_open_name(at, touch->name, O_WRONLY | O_NONBLOCK, 0) : -1;
    if (!touch->unmodified && (fd < 0 || fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, 1) < 0))
        utimensat(at, touch->name, times, AT_SYMLINK_NOFOLLOW);
    if (fd >= 0)
        close(fd);
}

static void touch_version(int at, const struct ghost_change *touch)
{
    if (touch->kind == GHOST_DELETE)
        unlinkat(at, touch->name, 0);
    else if (touch->kind == GHOST_RENAME)
        renameat(at, touch->name, at, touch->to_name);
    else
        touch_in_place(at, touch);
}

/* Touches a version, and then looks its name up again, which fails. Otherwise the ghost's name would keep the version
 * in the kernel. */
static void touch_and_forget(struct ghost_thread *thread, int at, const struct ghost_change *touch)
{
    struct statx stat;
    show_version(thread, touch);
    touch_version(at, touch);
    show_version(thread, NULL);
    statx(at, touch->kind == GHOST_RENAME ? touch->to_name : touch->name, AT_SYMLINK_NOFOLLOW, 0, &stat);
}

/* A thread that ghosts_stop has left behind may outlive the mount, so the mount is read only while `stopping` is
 * false. */
static fuse_ino_t *earlier_versions(struct ghosts *ghosts, uint64_t id, size_t *count)
{
    *count = 0;
    mutex_lock(&ghosts->lock);
    fuse_ino_t *inos = ghosts->stopping ? NULL : versions_of(ghosts->mount->versions, id, false, count);
    mutex_unlock(&ghosts->lock);
    return inos;
}

static bool has_executable(struct ghosts *ghosts, const fuse_ino_t *inos, size_t count)
{
    struct version version;
    bool found = false;
    mutex_lock(&ghosts->lock);
    for (size_t i = 0; i < count && !found && !ghosts->stopping; i++)
        found = versions_get(ghosts->mount->versions, inos[i], &version) && version.stat.mode & 0111;
    mutex_unlock(&ghosts->lock);
    return found;
}

/* An execve may have found an earlier version just before its name was invalidated. That call fails with ETXTBSY if a
 * ghost has the version open for writing. The kernel sends no OPEN here, so ghost_exec.h cannot help. The ghost
 * therefore waits until the kernel has forgotten the executable versions, or until such a call must be past its check.
 */
static void await_starts(struct ghosts *ghosts, const fuse_ino_t *inos, size_t count)
{
    enum { LOOK_MS = 2 };
    const uint64_t until_ms = clock_ms() + EXEC_SCRIPT_MS;
    while (has_executable(ghosts, inos, count) && clock_ms() < until_ms)
        poll(NULL, 0, LOOK_MS);
}

/* Each thread has two names of its own in the directory. */
static void touch_earlier(struct ghost_thread *thread, uint64_t id, struct ghost_change touch)
{
    char name[NAME_BYTES], to_name[NAME_BYTES];
    size_t count;
    fuse_ino_t *inos = earlier_versions(thread->ghosts, id, &count);
    if (!count)
        return;
    if (closes(&touch))
        await_starts(thread->ghosts, inos, count);
    snprintf(name, sizeof name, "%d", thread->tid);
    snprintf(to_name, sizeof to_name, "%d-to", thread->tid);
    touch.name = name;
    touch.to_name = to_name;
    show_version(thread, &touch);
    const int at = ghost_open_name(AT_FDCWD, CONTROL_NAME "/" VERSIONS_DIRECTORY_NAME, O_PATH | O_DIRECTORY, 0);
    show_version(thread, NULL);
    for (size_t i = 0; at >= 0 && i < count && !thread->ghosts->stopping; i++) {
        touch.id = inos[i];
        touch_and_forget(thread, at, &touch);
    }
    if (at >= 0)
        close(at);
    free(inos);
}

static void touch_as(struct ghost_thread *thread, uint64_t id, enum ghost_kind kind)
{
    touch_earlier(thread, id, (struct ghost_change){.kind = kind});
}

static void touch_content(struct ghost_thread *thread, const struct ghost_change *change)
{
    touch_earlier(
        thread, change->id,
        (struct ghost_change){.kind = GHOST_DATA, .stays_open = change->stays_open, .unmodified = change->unmodified});
    if (change->reopened)
        touch_earlier(thread, change->id, (struct ghost_change){.kind = GHOST_DATA, .stays_open = true});
}

void ghost_touch_versions(struct ghost_thread *thread, const struct ghost_change *change)
{
    const enum ghost_kind unlinked = change->linked ? GHOST_ATTR : GHOST_DELETE;
    switch (change->kind) {
    case GHOST_CREATE: /* Changes of a new file's content may have been merged into its creation. */
        if (change->name_id)
            touch_as(thread, change->id, GHOST_ATTR);
        else
            touch_content(thread, change);
        break;
    case GHOST_DATA:
    case GHOST_TOUCH:
        touch_content(thread, change);
        break;
    case GHOST_ATTR:
        touch_as(thread, change->id, GHOST_ATTR);
        break;
    case GHOST_DELETE:
        touch_as(thread, change->id, unlinked);
        break;
    case GHOST_RENAME:
    case GHOST_EXCHANGE:
        touch_as(thread, change->id, GHOST_RENAME);
        touch_as(thread, change->other, change->kind == GHOST_EXCHANGE ? GHOST_RENAME : unlinked);
        break;
    }
}
