#include "fs/mount/worker/view_carry.h"

#include <assert.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/worker/saved_view.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "proto/os/process_memory.h"
#include "replica/view/view_read.h"

enum {
    /* Nobody renews the session during the import, and the supervisor kills a worker that renews it late. */
    COPY_SHARE_OF_TIMEOUT = 10,
    COPY_MAX_MS = 2000,
    SHARE_OF_FREE_MEMORY = 4, /* The open files need memory too, and so may other processes under the same limit. */
    CONTENTS_MAX_BYTES = LIMIT_CHECKPOINT_BYTES / 2,
};

struct carried_view {
    uint64_t zxid;
};

/* The bytes follow in the next record. */
struct carried_held {
    uint64_t id;
};

static uint64_t copy_deadline_ms(const struct mount *mount)
{
    return clock_ms() + number_min(mount->handover->client.timeout_ms / COPY_SHARE_OF_TIMEOUT, COPY_MAX_MS);
}

/* --- export --- */

struct copy_budget {
    uint64_t bytes, until_ms;
};

static uint64_t room_for_contents(void)
{
    const struct process_memory limit = process_memory_limit("");
    if (!limit.bytes)
        return CONTENTS_MAX_BYTES;
    const uint64_t free_bytes = limit.bytes - number_min(process_memory_used(limit.source), limit.bytes);
    return number_min(free_bytes / SHARE_OF_FREE_MEMORY, CONTENTS_MAX_BYTES);
}

static void export_contents(const struct held_contents *held, bool large, struct copy_budget *budget,
                            struct checkpoint *section)
{
    for (size_t i = 0; i < held->count && clock_ms() < budget->until_ms; i++) {
        const struct carried_held record = {held->list[i].id};
        const size_t size = data_size(held->list[i].data);
        if ((size > LIMIT_BLOCK_BYTES) != large || size > budget->bytes)
            continue;
        budget->bytes -= size;
        checkpoint_put(section, &record, sizeof record);
        checkpoint_put_content(section, held->list[i].data);
    }
}

/* Large files come first, because a small file that is left out still comes with its directory. */
void view_export(struct mount *mount, struct checkpoint *checkpoint, bool with_contents)
{
    struct checkpoint *section = checkpoint_section(checkpoint, SECTION_VIEW);
    struct view_bytes outline = {0};
    const struct state *view = client_lock(mount->client);
    if (!state_is_view(view)) {
        client_unlock(mount->client);
        return;
    }
    const struct carried_view record = {state_zxid(view)};
    struct held_contents held = with_contents ? held_collect(view) : (struct held_contents){0};
    saved_view_write_outline(&outline, view);
    client_unlock(mount->client);

    struct copy_budget budget = {room_for_contents(), copy_deadline_ms(mount)};
    checkpoint_put(section, &record, sizeof record);
    checkpoint_put(section, outline.at, outline.len);
    export_contents(&held, true, &budget, section);
    export_contents(&held, false, &budget, section);
    checkpoint_end_list(section);
    view_bytes_free(&outline);
    held_clear(&held);
}

/* --- import --- */

static void import_contents(struct checkpoint *section, uint64_t until_ms, struct held_contents *held)
{
    struct carried_held record;
    while (held->count < LIMIT_HELD_FILES && clock_ms() < until_ms && checkpoint_next(section, &record, sizeof record))
        held_add(held, record.id, checkpoint_get_content(section));
    held_sort(held);
}

/* A later release may have written an outline that this one cannot read. The contents are of use even then. */
void view_import(const struct mount *mount, struct checkpoint *checkpoint, struct client_hint *hint)
{
    struct checkpoint *section = checkpoint_section(checkpoint, SECTION_VIEW);
    const uint64_t until_ms = copy_deadline_ms(mount);
    struct carried_view record;
    size_t len;
    assert(!hint->outline && !hint->contents.count);
    if (!checkpoint_next(section, &record, sizeof record))
        return;
    void *outline = checkpoint_get_copy(section, &len);
    hint->outline = saved_view_read((struct bytes){outline, len});
    free(outline);
    hint->contents.zxid = record.zxid;
    import_contents(section, until_ms, &hint->contents);
}
