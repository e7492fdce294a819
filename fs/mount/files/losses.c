#include "fs/mount/files/losses.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/handover.h"
#include "fs/mount/base/log.h"
#include "fs/mount/base/writeback.h"
#include "fs/mount/cache/inode_path.h"
#include "fs/mount/files/route.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

enum { SHOWN_PATH_BYTES = 300 }; /* The cause must fit into the line too, so a longer path loses its beginning. */

struct losses {
    struct alarm summary; /* It comes first, and is set while `unlogged` is not 0. */
    _Atomic uint64_t buffers, bytes, unlogged;
    uint64_t period_ends_ms;
    unsigned lines;             /* How many losses were logged in this period. */
    uint64_t displaced;         /* How many kept errors have made room for others. */
    bool has_new, has_reported; /* For losses_report_any: is there a loss since its last call, and was there a call? */
};

struct losses *losses_new(void)
{
    return mem_new(sizeof(struct losses));
}

void losses_free(struct losses *losses)
{
    free(losses);
}

/* --- the log --- */

/* The tree's lock comes before that of the files, so the thread of writeback.h finds the path. A new file may be gone
 * by then, and is named as the kernel knew it. */
struct loss_line {
    struct alarm alarm; /* It comes first, so that a pointer to it can be cast to the line. */
    struct mount *mount;
    int priority;
    char *text; /* What follows the path. It is owned. */
    uint64_t id, parent;
    char name[LIMIT_NAME_BYTES + 1];
};

/* The names that the kernel has looked up may be out of date, and may even form a circle. The caller frees the result.
 */
static char *looked_up_path(const struct loss_line *line)
{
    char name[LIMIT_NAME_BYTES + 1], *path = mem_format("/%s", line->name);
    for (uint64_t id = line->parent; id && id != line->mount->root && strlen(path) <= SHOWN_PATH_BYTES;) {
        id = inodes_found_as(line->mount->inodes, id, name);
        char *longer = mem_format("/%s%s", id ? name : "...", path);
        free(path);
        path = longer;
    }
    return path;
}

/* A mount that stops may have no tree any more. The caller frees the result. */
static char *lost_path(const struct loss_line *line, bool has_tree)
{
    struct route route = {0};
    char *path =
        has_tree && route_find(line->mount, line->id, 0, &route) ? mem_format("/%s", route.path) : looked_up_path(line);
    route_clear(&route);
    return path;
}

static const char *cause_text(int cause)
{
    switch (cause) {
    case LOSS_BY_KILL:
        return "the writer was killed";
    case LOSS_BY_CRASH:
        return "the mount's worker has died";
    case ERR_SESSION_EXPIRED:
        return "the session has ended, the writer is fenced, or another host has replaced the file";
    default:
        return error_text(cause);
    }
}

static void print_loss(struct alarm *alarm, bool stopping)
{
    struct loss_line *line = (struct loss_line *)alarm;
    char *path = lost_path(line, !stopping);
    const size_t cut = strlen(path) > SHOWN_PATH_BYTES ? strlen(path) - SHOWN_PATH_BYTES : 0;
    log_at(line->priority, "%s%s: %s", cut ? "..." : "", path + cut, line->text);
    free(path);
    free(line->text);
    free(line);
}

static void print_summary(struct alarm *alarm, bool stopping)
{
    (void)stopping;
    log_at(LOG_ERR, "%" PRIu64 " more writes were lost, which are too many to name",
           atomic_exchange(&((struct losses *)alarm)->unlogged, 0));
}

/* Returns whether the log has room for a line. Otherwise the loss counts for the summary. */
static bool take_line(struct mount *mount)
{
    struct losses *losses = mount->losses;
    if (clock_ms() >= losses->period_ends_ms) {
        losses->period_ends_ms = clock_ms() + LOSS_LINES_MS;
        losses->lines = 0;
    }
    if (losses->lines < LIMIT_LOSS_LINES) {
        losses->lines++;
        return true;
    }
    if (atomic_fetch_add(&losses->unlogged, 1) == 0) {
        losses->summary = (struct alarm){.due_ms = losses->period_ends_ms, .ring = print_summary};
        writeback_set_alarm(mount->writeback, &losses->summary);
    }
    return false;
}

/* Takes over the text. */
static void log_about(struct mount *mount, const struct file *file, int priority, char *text)
{
    struct loss_line line = {.alarm.ring = print_loss, .mount = mount, .priority = priority};
    line.text = text;
    if (control_is(file->ino)) {
        line.parent = file->id;
        memcpy(line.name, CONTROL_NAME, sizeof CONTROL_NAME);
    } else {
        line.id = file->id;
        line.parent = inodes_found_as(mount->inodes, file->id, line.name);
    }
    writeback_set_alarm(mount->writeback, mem_copy(&line, sizeof line));
}

void losses_log(struct mount *mount, const struct written_loss *loss)
{
    const struct author *author = &loss->author;
    atomic_fetch_add(&mount->losses->buffers, 1);
    atomic_fetch_add(&mount->losses->bytes, loss->bytes);
    mount->losses->has_new |= loss->cause != LOSS_BY_KILL;
    if (!take_line(mount))
        return;
    char *writer = author->pid && author->pid != AUTHOR_PID_UNKNOWN
                       ? mem_format("%s (pid %" PRIu32 ", uid %" PRIu32 ")", author->command, author->pid, author->uid)
                       : mem_text("an unknown process");
    const bool is_certain = loss->cause != ERR_OUTCOME_UNKNOWN && loss->cause != LOSS_BY_CRASH;
    log_about(mount, loss->file, loss->cause == LOSS_BY_KILL ? LOG_WARNING : LOG_ERR,
              mem_format("a write of %" PRIu64 " bytes by %s %s lost: %s", loss->bytes, writer,
                         is_certain ? "is" : "may be", cause_text(loss->cause)));
    free(writer);
}

void losses_log_stop(struct mount *mount, const struct file *mapped, const char *users)
{
    log_about(mount, mapped, LOG_ERR,
              mem_format("the processes that map this file cannot write or lock in its directory after a lost write, "
                         "until all of them have closed the file; they must reconnect or restart%s",
                         users));
}

struct loss_totals losses_totals(const struct losses *losses)
{
    return (struct loss_totals){atomic_load(&losses->buffers), atomic_load(&losses->bytes)};
}

/* --- the next fsync --- */

static struct handover_loss *find_loss(struct handover *handover, fuse_ino_t ino)
{
    for (uint32_t i = atomic_load(&handover->loss_count); i-- > 0;)
        if (handover->losses[i].ino == ino)
            return &handover->losses[i];
    return NULL;
}

void losses_keep(struct mount *mount, fuse_ino_t ino, int code)
{
    struct handover *handover = mount->handover;
    if (code == ERR_OK || find_loss(handover, ino))
        return;
    const uint32_t count = atomic_load(&handover->loss_count);
    const bool is_full = count == LIMIT_LOSSES;
    const size_t at = is_full ? (size_t)(mount->losses->displaced++ % LIMIT_LOSSES) : count;
    if (is_full && at == 0)
        log_at(LOG_ERR, "over %u files have lost a write that no fsync has reported; the earlier ones are forgotten",
               LIMIT_LOSSES);
    handover->losses[at] = (struct handover_loss){ino, code};
    atomic_store(&handover->loss_count, count + !is_full);
}

/* A new worker knows only the losses of closed files, and not whether a syncfs has reported them. */
int losses_report_any(struct mount *mount)
{
    struct losses *losses = mount->losses;
    const bool has_any = losses->has_new || (!losses->has_reported && atomic_load(&mount->handover->loss_count));
    losses->has_new = false;
    losses->has_reported = true;
    return has_any ? ERR_IO : ERR_OK;
}

int losses_take(struct mount *mount, fuse_ino_t ino)
{
    struct handover *handover = mount->handover;
    struct handover_loss *loss = find_loss(handover, ino);
    if (!loss)
        return ERR_OK;
    const int code = loss->code;
    *loss = handover->losses[atomic_load(&handover->loss_count) - 1];
    atomic_fetch_sub(&handover->loss_count, 1);
    return code;
}
