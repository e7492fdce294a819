#include "fs/mount/files/stale_opens.h"

#include <stdlib.h>

#include "proto/base/memory.h"
#include "proto/os/clock.h"

enum {
    SILENCE_MS = 1000, /* This is twice the longest time between heartbeats. */
    /* The kernel may have looked a name up before the view caught up, and send the open afterwards. */
    LATE_OPEN_MS = 250,
};

enum freshness {
    VIEW_CURRENT,
    VIEW_SILENT,
    VIEW_SYNCING, /* The replicas answer again, and a sync is under way. */
};

/* The times are those of clock_boot_ms. */
struct stale_opens {
    _Atomic enum freshness freshness;
    _Atomic uint64_t caught_up_ms;
    uint64_t renewed_ms; /* As in client_info. Only the client thread uses this and the next two fields. */
    uint64_t heard_ms;   /* When the answer to that heartbeat came, or 0 before the first look. */
    bool awaits_answer;  /* No heartbeat was answered since the silence began, or since a sync has failed. */
};

struct stale_opens *stale_opens_new(void)
{
    return mem_new(sizeof(struct stale_opens));
}

void stale_opens_free(struct stale_opens *opens)
{
    free(opens);
}

/* --- one descriptor --- */

static void verify(struct handle *handle)
{
    if (!handle_is_marked(handle, HANDOVER_UNVERIFIED))
        return;
    if (handle_file_has_no_name(handle))
        handle_mark(handle, HANDOVER_STALE, true);
    handle_mark(handle, HANDOVER_UNVERIFIED, false);
}

/* The time is stored before the freshness is read, so either this function or begin_silence marks the handle. */
void stale_opens_note(struct handle *handle)
{
    const struct stale_opens *opens = handle->mount->stale_opens;
    const uint64_t now_ms = clock_boot_ms();
    atomic_store(&handle->opened_ms, now_ms);
    if (atomic_load(&opens->freshness) != VIEW_CURRENT)
        handle_mark(handle, HANDOVER_UNVERIFIED, true);
    else if (now_ms < atomic_load(&opens->caught_up_ms) + LATE_OPEN_MS && handle_file_has_no_name(handle))
        handle_mark(handle, HANDOVER_STALE, true);
}

bool stale_opens_judge(struct handle *handle)
{
    atomic_store(&handle->opened_ms, 0);
    verify(handle);
    return handle_is_marked(handle, HANDOVER_STALE);
}

/* --- the silence --- */

static void mark_if_opened_since(struct handle *handle, void *since_ms)
{
    if (atomic_load(&handle->opened_ms) > *(const uint64_t *)since_ms)
        handle_mark(handle, HANDOVER_UNVERIFIED, true);
}

/* A silence is noticed only when it has lasted a while, so earlier opens are marked now. */
static void begin_silence(struct mount *mount)
{
    struct stale_opens *opens = mount->stale_opens;
    opens->awaits_answer = true;
    if (atomic_exchange(&opens->freshness, VIEW_SILENT) == VIEW_CURRENT)
        handles_each(mount, mark_if_opened_since, &opens->renewed_ms);
}

static void verify_visited(struct handle *handle, void *unused)
{
    (void)unused;
    verify(handle);
}

static void finish_catching_up(void *arg, const struct result *result)
{
    struct mount *mount = arg;
    struct stale_opens *opens = mount->stale_opens;
    if (atomic_load(&opens->freshness) != VIEW_SYNCING)
        return;
    if (result->code != ERR_OK) {
        begin_silence(mount);
        return;
    }
    atomic_store(&opens->caught_up_ms, clock_boot_ms());
    atomic_store(&opens->freshness, VIEW_CURRENT);
    handles_each(mount, verify_visited, NULL);
}

/* The answers to heartbeats keep their pace over a slow link, so a long round trip is no silence. */
void stale_opens_watch(struct mount *mount)
{
    struct stale_opens *opens = mount->stale_opens;
    struct client_info info;
    if (mount->read_only)
        return;
    client_info(mount->client, &info);
    const uint64_t now_ms = clock_boot_ms();
    if (opens->heard_ms != 0 && now_ms - opens->heard_ms >= SILENCE_MS)
        begin_silence(mount);
    if (opens->heard_ms == 0 || info.renewed_ms != opens->renewed_ms) {
        opens->heard_ms = now_ms;
        opens->renewed_ms = info.renewed_ms;
        opens->awaits_answer = false;
    }
    if (atomic_load(&opens->freshness) == VIEW_SILENT && !opens->awaits_answer) {
        atomic_store(&opens->freshness, VIEW_SYNCING);
        client_sync(mount->client, finish_catching_up, mount);
    }
}

static void resume_if_unverified(struct handle *handle, void *unused)
{
    (void)unused;
    if (handle_is_marked(handle, HANDOVER_UNVERIFIED))
        atomic_store(&handle->mount->stale_opens->freshness, VIEW_SILENT);
}

void stale_opens_restore(struct mount *mount)
{
    handles_each(mount, resume_if_unverified, NULL);
}
