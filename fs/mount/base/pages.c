#include "fs/mount/base/pages.h"

#include <linux/fuse.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <utlist.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/base/alias_id.h"
#include "fs/mount/base/log.h"
#include "fs/mount/base/notifier.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"
#include "proto/os/signals.h"

/* An inode has at most one of these. */
struct drop {
    fuse_ino_t ino, nodeid;
    struct last_byte last;
    bool has_alias;
    bool due;   /* The file has changed since the last notification began. */
    bool taken; /* A thread is sending the notification. */
    struct drop *prev, *next;
};

/* Each belongs to a caller that waits in the kernel. */
struct truncation {
    uint64_t unique;
    fuse_ino_t ino;
    struct truncation *prev, *next;
};

struct pages {
    struct mutex lock;
    pthread_cond_t work, progress; /* CLOCK_MONOTONIC */
    struct fuse_session *session;
    bool background, stopping;
    struct drop *drops;
    unsigned drop_count, thread_count, running;
    pthread_t threads[LIMIT_PAGE_THREADS];
    struct truncation *truncations;
    _Atomic bool truncating; /* The list is not empty. Most replies therefore need no lock. */
};

/* --- the threads --- */

static void store_last_byte(const struct pages *pages, fuse_ino_t nodeid, struct last_byte last)
{
    struct fuse_bufvec bytes = FUSE_BUFVEC_INIT(sizeof last.value);
    bytes.buf[0].mem = &last.value;
    fuse_lowlevel_notify_store(pages->session, nodeid, (off_t)last.size - 1, &bytes, 0);
}

/* The caller holds the lock, which is released meanwhile. */
static void notify_kernel(struct pages *pages, struct drop *drop)
{
    drop->due = false;
    drop->taken = true;
    const fuse_ino_t nodeid = drop->nodeid;
    const unsigned aliases = drop->has_alias ? ALIASES : 0;
    mutex_unlock(&pages->lock);
    fuse_lowlevel_notify_inval_inode(pages->session, nodeid, 0, 0);
    for (unsigned i = 0; i < aliases; i++)
        fuse_lowlevel_notify_inval_inode(pages->session, alias_of(drop->ino, i), 0, 0);
    mutex_lock(&pages->lock);
    const struct last_byte last = drop->last;
    if (last.size && !drop->due && !pages->stopping) {
        mutex_unlock(&pages->lock);
        store_last_byte(pages, nodeid, last);
        for (unsigned i = 0; i < aliases; i++)
            store_last_byte(pages, alias_of(drop->ino, i), last);
        mutex_lock(&pages->lock);
    }
    drop->taken = false;
    if (drop->due)
        return;
    DL_DELETE(pages->drops, drop);
    pages->drop_count--;
    free(drop);
    pthread_cond_broadcast(&pages->progress);
}

static void *run_drops(void *arg)
{
    struct pages *pages = arg;
    notifier_close_files(pages->session, pages->background);
    mutex_lock(&pages->lock);
    while (!pages->stopping) {
        struct drop *drop;
        DL_SEARCH_SCALAR(pages->drops, drop, taken, false);
        if (drop)
            notify_kernel(pages, drop);
        else
            mutex_wait(&pages->lock, &pages->work, NULL);
    }
    pages->running--;
    pthread_cond_broadcast(&pages->progress);
    mutex_unlock(&pages->lock);
    return NULL;
}

/* The caller holds the lock. */
static void add_thread(struct pages *pages, const struct mount *mount)
{
    if (!pages->thread_count) {
        pages->session = mount->session;
        pages->background = mount->background;
    }
    if (!thread_start_unsignalled(&pages->threads[pages->thread_count], run_drops, pages)) {
        log_line("cannot start a thread, so a mapping may show old data");
        return;
    }
    pages->thread_count++;
    pages->running++;
}

struct pages *pages_new(void)
{
    struct pages *pages = mem_new(sizeof *pages);
    mutex_init(&pages->lock, RANK_PAGES);
    condition_init(&pages->work);
    condition_init(&pages->progress);
    return pages;
}

/* Returns false if the kernel holds a thread. */
static bool end_page_threads(struct pages *pages)
{
    const struct timespec until = clock_at_ms(clock_ms() + NOTIFIER_STOP_MS);
    mutex_lock(&pages->lock);
    pages->stopping = true;
    pthread_cond_broadcast(&pages->work);
    while (pages->running && !mutex_wait(&pages->lock, &pages->progress, &until))
        ;
    const bool ended = !pages->running;
    mutex_unlock(&pages->lock);
    for (unsigned i = 0; i < pages->thread_count; i++)
        (void)(ended ? pthread_join(pages->threads[i], NULL) : pthread_detach(pages->threads[i]));
    return ended;
}

void pages_free(struct pages *pages)
{
    struct drop *drop, *next_drop;
    struct truncation *truncation, *next;
    if (!end_page_threads(pages)) /* The thread goes with the process, and so does what it uses. */
        return;
    DL_FOREACH_SAFE(pages->drops, drop, next_drop)
    {
        free(drop);
    }
    DL_FOREACH_SAFE(pages->truncations, truncation, next)
    {
        free(truncation);
    }
    pthread_cond_destroy(&pages->work);
    pthread_cond_destroy(&pages->progress);
    mutex_destroy(&pages->lock);
    free(pages);
}

/* --- the client thread --- */

static bool is_truncating(const struct pages *pages, fuse_ino_t ino)
{
    const struct truncation *truncation;
    DL_SEARCH_SCALAR(pages->truncations, truncation, ino, ino);
    return truncation;
}

/* Returns whether the inode's drop is under way, and can end without the client thread. A drop that has no thread of
 * its own may stand behind another file's truncation. The caller holds the lock. */
static bool can_await(const struct pages *pages, fuse_ino_t ino)
{
    const struct drop *drop;
    DL_SEARCH_SCALAR(pages->drops, drop, ino, ino);
    return drop && !is_truncating(pages, ino) && (drop->taken || pages->drop_count <= pages->thread_count);
}

void pages_drop(const struct mount *mount, fuse_ino_t ino, fuse_ino_t nodeid, bool has_alias, struct last_byte last)
{
    struct pages *pages = mount->pages;
    struct drop *drop;
    mutex_lock(&pages->lock);
    DL_SEARCH_SCALAR(pages->drops, drop, ino, ino);
    if (!drop) {
        drop = mem_new(sizeof *drop);
        drop->ino = ino;
        DL_APPEND(pages->drops, drop);
        pages->drop_count++;
    }
    /* The reply to a truncation sets the kernel's size, and a late store would undo that. */
    drop->last = is_truncating(pages, ino) ? (struct last_byte){0} : last;
    drop->nodeid = nodeid;
    drop->has_alias = has_alias;
    drop->due = true;
    if (pages->thread_count < pages->drop_count && pages->thread_count < LIMIT_PAGE_THREADS)
        add_thread(pages, mount);
    pthread_cond_signal(&pages->work);
    while (can_await(pages, ino))
        mutex_wait(&pages->lock, &pages->progress, NULL);
    mutex_unlock(&pages->lock);
}

bool pages_are_changing(struct pages *pages, fuse_ino_t ino)
{
    const struct drop *drop;
    mutex_lock(&pages->lock);
    DL_SEARCH_SCALAR(pages->drops, drop, ino, ino);
    const bool are_changing = drop || is_truncating(pages, ino);
    mutex_unlock(&pages->lock);
    return are_changing;
}

/* --- truncations --- */

void pages_note_request(struct pages *pages, const void *request, size_t len)
{
    const struct fuse_in_header *header = request;
    const struct fuse_setattr_in *setattr = (const struct fuse_setattr_in *)(header + 1);
    if (len < sizeof *header + sizeof *setattr || header->opcode != FUSE_SETATTR || !(setattr->valid & FATTR_SIZE))
        return;
    struct truncation *truncation = mem_alloc(sizeof *truncation);
    *truncation = (struct truncation){.unique = header->unique, .ino = header->nodeid};
    mutex_lock(&pages->lock);
    DL_APPEND(pages->truncations, truncation);
    atomic_store(&pages->truncating, true);
    pthread_cond_broadcast(&pages->progress);
    mutex_unlock(&pages->lock);
}

void pages_note_reply(struct pages *pages, uint64_t unique)
{
    struct truncation *truncation;
    if (!atomic_load(&pages->truncating))
        return;
    mutex_lock(&pages->lock);
    DL_SEARCH_SCALAR(pages->truncations, truncation, unique, unique);
    if (truncation)
        DL_DELETE(pages->truncations, truncation);
    atomic_store(&pages->truncating, pages->truncations != NULL);
    mutex_unlock(&pages->lock);
    free(truncation);
}
