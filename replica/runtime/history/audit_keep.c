#include "replica/runtime/history/audit_keep.h"

#include <errno.h>

#include "proto/base/memory.h"
#include "replica/runtime/history/audit_trail.h"
#include "replica/runtime/history/trail_file.h"

struct audit_keeper {
    struct audit_trail *trail;
    struct audit_recorder *recorder;
    bool may_have_file;
    int error; /* 0 or -errno, of the last save; the worker owns it during a save */
};

static void load_trail(struct replica *replica, struct audit_trail *trail)
{
    struct buffer image = {0};
    int rc = trail_file_load(&replica->disk, store_identity(replica->store), &image);
    if (rc == 0 && !trail_unpack(trail, (struct bytes){image.at, image.len}))
        rc = -EBADMSG;
    if (rc != 0 && rc != -ENOENT)
        report(REPORT_WARN, "the file " TRAIL_FILE " is ignored, so `pactctl log` may lack older changes: %s",
               rc == -EBADMSG ? "it is damaged, or from another data directory" : strerror(-rc));
    buffer_free(&image);
}

void audit_keep_open(struct replica *replica, uint64_t span_ms)
{
    if (span_ms == 0) {
        trail_file_remove(&replica->disk);
        return;
    }
    struct audit_keeper *keeper = replica->history.keeper = mem_new(sizeof *keeper);
    keeper->trail = trail_new((int64_t)span_ms * 1000000, (size_t)LIMIT_TRAIL_BYTES);
    keeper->recorder = audit_recorder_new(keeper->trail);
    keeper->may_have_file = true;
    load_trail(replica, keeper->trail);
}

void audit_keep_close(struct replica *replica)
{
    struct audit_keeper *keeper = replica->history.keeper;
    if (!keeper)
        return;
    audit_recorder_free(keeper->recorder);
    trail_free(keeper->trail);
    free(keeper);
    replica->history.keeper = NULL;
}

/* --- entries --- */

void audit_keep_applying(struct replica *replica, const struct entry *entry)
{
    if (replica->history.keeper)
        audit_recorder_before(replica->history.keeper->recorder, replica->state, entry);
}

void audit_keep_replayed(struct replica *replica, const struct entry *entry, const struct result *result)
{
    if (replica->history.keeper)
        audit_recorder_after(replica->history.keeper->recorder, replica->state, entry, result, &replica->changes);
}

void audit_keep_applied(struct replica *replica, const struct entry *entry, const struct result *result)
{
    audit_keep_replayed(replica, entry, result);
    if (replica->history.keeper)
        trail_commit(replica->history.keeper->trail);
}

/* Returns the trail, or NULL. A snapshot may have replaced the state since the last entry. */
static struct audit_trail *current_trail(struct replica *replica)
{
    if (!replica->history.keeper)
        return NULL;
    struct audit_trail *trail = replica->history.keeper->trail;
    trail_resume(trail, (struct trail_point){state_zxid(replica->state), state_stamp_ns(replica->state)});
    return trail;
}

void audit_keep_copy(struct replica *replica, uint64_t zxid, int64_t stamp_ns, struct buffer *image)
{
    struct audit_trail *trail = current_trail(replica);
    if (trail && trail_spans(trail, stamp_ns))
        trail_pack(trail, zxid, image);
}

/* --- the file --- */

void audit_keep_begin_save(struct replica *replica)
{
    struct audit_trail *trail = current_trail(replica);
    if (!trail)
        return;
    trail_commit(trail);
    if (replica->history.disk_room.fits_trail && !replica->full)
        trail_pack(trail, UINT64_MAX, &replica->history.checkpoint.trail);
}

void audit_keep_write(struct replica *replica)
{
    const struct buffer *image = &replica->history.checkpoint.trail;
    if (image->len > 0)
        replica->history.keeper->error =
            trail_file_save(&replica->disk, store_identity(replica->store), (struct bytes){image->at, image->len});
}

void audit_keep_end_save(struct replica *replica)
{
    struct audit_keeper *keeper = replica->history.keeper;
    if (replica->history.checkpoint.trail.len == 0)
        return;
    buffer_free(&replica->history.checkpoint.trail);
    keeper->may_have_file = true;
    if (keeper->error != 0)
        report(REPORT_WARN,
               "the file " TRAIL_FILE " cannot be written, so `pactctl log` may lack changes after a restart: %s",
               strerror(-keeper->error));
}

void audit_keep_save(struct replica *replica)
{
    audit_keep_begin_save(replica);
    audit_keep_write(replica);
    audit_keep_end_save(replica);
}

uint64_t audit_keep_bytes(const struct replica *replica)
{
    return replica->history.keeper ? trail_bytes(replica->history.keeper->trail) : 0;
}

void audit_keep_yield(struct replica *replica)
{
    struct audit_keeper *keeper = replica->history.keeper;
    if (!keeper || !keeper->may_have_file || replica->history.checkpoint.trail.len > 0)
        return;
    keeper->may_have_file = false;
    trail_file_remove(&replica->disk);
}
