#include "fs/mount/worker/saver.h"

#include "fs/client/ranked_lock.h"
#include "fs/mount/base/log.h"
#include "fs/mount/worker/saved_view.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "proto/os/signals.h"

enum {
    SAVE_EVERY_MS = 1000,
    /* The view cannot change while it is copied. The next copy waits this many times as long as the last one took. */
    PAUSE_FACTOR = 20,
    CONFIRM_EVERY_MS = 60000, /* The age of a file that needs no change is too high by at most this. */
};

struct saver {
    struct mount *mount;
    const struct mount_options *options;
    const struct saved_file *file;
    pthread_t thread;
    bool runs;

    /* Only the thread uses these fields. */
    uint64_t save_ms, confirm_ms; /* The earliest times for the next attempts. */
    uint64_t gaps;                /* What saved_view_write returned last. */
    bool has_saved;               /* The file is as this saver wrote it. */
    int error;                    /* Why the last write failed, or 0. */

    struct mutex lock;     /* Protects the rest. */
    pthread_cond_t wake;   /* It uses CLOCK_MONOTONIC. */
    struct link_keys keys; /* The keys with which the view was loaded. */
    char *members;         /* HOST:PORT,…, or NULL while they are not known. */
    bool is_dirty, is_refused, stopping;
    /* A replica without a leader may show a tree that is older than the file, so nothing is saved before a leader has
     * answered. */
    bool had_leader, has_leader;
};

struct saver *saver_new(struct mount *mount, const struct mount_options *options, const struct saved_file *file)
{
    struct saver *saver = mem_alloc(sizeof *saver);
    *saver = (struct saver){.mount = mount, .options = options, .file = file, .keys = options->keys};
    mutex_init(&saver->lock, RANK_SAVER);
    condition_init(&saver->wake);
    return saver;
}

/* --- the thread. Each function is called with the lock, and gives it up while it works --- */

static void report_write(struct saver *saver, int error)
{
    if (error && error != saver->error)
        log_line("cache=%s: the file cannot be written, and falls behind: %s", saver->options->cache_file,
                 strerror(error));
    if (!error && saver->error)
        log_at(LOG_INFO, "cache=%s: the file is up to date again", saver->options->cache_file);
    saver->error = error;
}

static uint64_t copy_view(struct saver *saver, struct view_bytes *records)
{
    struct mount *mount = saver->mount;
    const struct state *view = client_lock(mount->client);
    const uint64_t began_ms = clock_ms();
    const uint64_t gaps = saved_view_write(records, view, mount->root, saver->options->keep);
    const uint64_t now_ms = clock_ms();
    client_unlock(mount->client);
    saver->save_ms = now_ms + number_max(SAVE_EVERY_MS, PAUSE_FACTOR * (now_ms - began_ms));
    return gaps;
}

/* Saves the view, unless it has new gaps. Gaps appear briefly when a directory moves to a kept path, and the old file
 * is then the better one. Gaps that persist although a leader answers are parts that the key may not read. */
static void save(struct saver *saver)
{
    struct view_bytes records = {0};
    struct link_keys keys = saver->keys;
    char *members = saver->members ? mem_text(saver->members) : NULL;
    const struct saved_owner owner = {&keys, saver->options->servers, members};
    const bool has_leader = saver->has_leader;
    saver->is_dirty = false;
    mutex_unlock(&saver->lock);
    const uint64_t gaps = copy_view(saver, &records);
    const bool is_whole = !gaps || (gaps == saver->gaps && has_leader);
    saver->gaps = gaps;
    if (is_whole)
        report_write(
            saver, saved_file_write(saver->file, &owner, saver->mount->root, (struct bytes){records.at, records.len}));
    saver->has_saved = is_whole && !saver->error;
    saver->confirm_ms = clock_ms() + CONFIRM_EVERY_MS;
    view_bytes_free(&records);
    explicit_bzero(&keys, sizeof keys);
    free(members);
    mutex_lock(&saver->lock);
    saver->is_dirty |= !saver->has_saved && has_leader;
}

/* The file is saved again if somebody has removed it, or if its gaps may have been filled without a change. */
static void confirm_date(struct saver *saver)
{
    saver->confirm_ms = clock_ms() + CONFIRM_EVERY_MS;
    if (!saver->has_saved || !saver->has_leader || saver->is_dirty)
        return;
    mutex_unlock(&saver->lock);
    const bool is_confirmed = !saved_file_confirm(saver->file) && !saver->gaps;
    mutex_lock(&saver->lock);
    saver->is_dirty |= !is_confirmed;
}

/* A file of another key or of other servers stays, since the refusal says nothing about it. */
static void remove_refused(struct saver *saver)
{
    struct link_keys keys = saver->keys;
    struct saved saved;
    saver->is_refused = saver->has_saved = false;
    mutex_unlock(&saver->lock);
    if (!saved_file_read(saver->file, &(struct saved_owner){.keys = &keys, .servers = saver->options->servers},
                         &saved)) {
        const int error = saved_file_remove(saver->file);
        log_line("cache=%s: the replicas refuse this mount, so the file %s%s", saver->options->cache_file,
                 error ? "must be removed: " : "was removed", error ? strerror(error) : "");
    }
    saved_clear(&saved);
    explicit_bzero(&keys, sizeof keys);
    mutex_lock(&saver->lock);
}

static bool owes_save(const struct saver *saver)
{
    return saver->is_dirty && saver->had_leader && !atomic_load(&saver->mount->cached_ns);
}

static void *run_saver(void *arg)
{
    struct saver *saver = arg;
    pthread_setname_np(pthread_self(), "pact-saver");
    mutex_lock(&saver->lock);
    while (!saver->stopping) {
        const uint64_t due_ms = owes_save(saver) ? saver->save_ms : saver->confirm_ms;
        const struct timespec until = clock_at_ms(due_ms);
        if (saver->is_refused)
            remove_refused(saver);
        else if (clock_ms() < due_ms)
            mutex_wait(&saver->lock, &saver->wake, &until);
        else if (owes_save(saver))
            save(saver);
        else
            confirm_date(saver);
    }
    confirm_date(saver);
    if (owes_save(saver))
        save(saver);
    mutex_unlock(&saver->lock);
    return NULL;
}

/* --- other threads --- */

static void unlock_and_wake(struct saver *saver)
{
    pthread_cond_signal(&saver->wake);
    mutex_unlock(&saver->lock);
}

bool saver_start(struct saver *saver)
{
    if (saver)
        saver->runs = thread_start_unsignalled(&saver->thread, run_saver, saver);
    return !saver || saver->runs;
}

void saver_stop(struct saver *saver)
{
    if (!saver || !saver->runs)
        return;
    mutex_lock(&saver->lock);
    saver->stopping = true;
    unlock_and_wake(saver);
    pthread_join(saver->thread, NULL);
}

void saver_free(struct saver *saver)
{
    if (!saver)
        return;
    mutex_lock(&saver->lock);
    if (saver->is_refused) /* A start that the replicas have refused has no thread. */
        remove_refused(saver);
    mutex_unlock(&saver->lock);
    pthread_cond_destroy(&saver->wake);
    mutex_destroy(&saver->lock);
    explicit_bzero(&saver->keys, sizeof saver->keys);
    free(saver->members);
    free(saver);
}

void saver_changes(struct saver *saver, const struct changes *changes)
{
    if (!saver || !client_keeps_changed(saver->mount->client, changes))
        return;
    mutex_lock(&saver->lock);
    if (!saver->is_dirty)
        pthread_cond_signal(&saver->wake);
    saver->is_dirty = true;
    mutex_unlock(&saver->lock);
}

void saver_replaced(struct saver *saver)
{
    if (!saver)
        return;
    mutex_lock(&saver->lock);
    saver->keys = *client_keys(saver->mount->client);
    saver->is_dirty = true;
    unlock_and_wake(saver);
}

void saver_state(struct saver *saver, enum client_state state)
{
    if (!saver)
        return;
    mutex_lock(&saver->lock);
    saver->has_leader = state == CLIENT_CONNECTED;
    saver->had_leader |= saver->has_leader;
    unlock_and_wake(saver);
}

void saver_listed(struct saver *saver, const char *members)
{
    if (!saver)
        return;
    mutex_lock(&saver->lock);
    saver->is_dirty |= !saver->members || strcmp(saver->members, members) != 0;
    free(saver->members);
    saver->members = mem_text(members);
    unlock_and_wake(saver);
}

void saver_rejected(struct saver *saver)
{
    if (!saver)
        return;
    mutex_lock(&saver->lock);
    saver->is_refused = true;
    saver->is_dirty = saver->had_leader = false;
    unlock_and_wake(saver);
}
