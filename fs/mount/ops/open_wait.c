#include "fs/mount/ops/open_wait.h"

#include <stdlib.h>

#include "fs/mount/base/request_id.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/files/writeback.h"
#include "fs/mount/ops/commit/commit.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/os/clock.h"

enum { NS_PER_MS = 1000000 };

struct reader {
    struct alarm alarm; /* It comes first, so that a pointer to it can be cast to the reader. */
    struct call *call;
    uint64_t began_ns; /* later writes are not waited for */
};

bool open_must_wait(fuse_req_t req, fuse_ino_t ino)
{
    struct mount *mount = mount_of(req);
    struct looked looked;
    if (!files_has_written(mount->files, ino))
        return false;
    if (!files_look(mount, ino, fuse_req_ctx(req)->pid, &looked))
        return true;
    data_unref(looked.view);
    return false;
}

static bool came_before(uint64_t written_ns, const struct reader *reader)
{
    return written_ns && written_ns <= reader->began_ns;
}

/* Returns the earliest time at which a reader may force a commit of the handle's writes. A writer that rewrites the
 * file through one open descriptor gets a full second for each rewrite. */
static uint64_t whole_until_ms(const struct handle *writer)
{
    const bool adds = writer->has_committed && !writer->stage.truncated;
    return adds ? 0 : writer->written_ns / NS_PER_MS + DEFAULT_COMMIT_MS;
}

/* Commits the writer's earlier writes if their time has come. Returns when to look again: 0 if the reader need not wait
 * for this writer, UINT64_MAX if the end of a commit will wake the reader. Takes over the handle's lock and reference.
 */
static uint64_t hurry_writer(struct handle *writer, const struct reader *reader)
{
    const bool staged = came_before(writer->written_ns, reader);
    uint64_t next_ms = 0;
    if (writer->in_flight || writer->writing_back) {
        next_ms = staged || came_before(writer->sent_ns, reader) ? UINT64_MAX : 0;
    } else if (staged && commit_is_possible(writer)) {
        next_ms = whole_until_ms(writer);
        if (next_ms <= clock_ms()) {
            commit_timed(writer);
            return UINT64_MAX;
        }
    }
    handle_unlock(writer);
    return next_ms;
}

static uint64_t check_writers(struct alarm *alarm)
{
    const struct reader *reader = (struct reader *)alarm;
    struct mount *mount = reader->call->mount;
    const uint64_t last_ms = reader->began_ns / NS_PER_MS + DEFAULT_COMMIT_MS + NO_LEADER_GRACE_MS;
    struct handle *writer;
    uint64_t next_ms = 0;
    if (clock_ms() >= last_ms || mount_writable(mount) != ERR_OK)
        return 0;
    for (uint64_t fh = 0; (writer = files_next_writer(mount->files, alarm->ino, fh));) {
        fh = writer->fh;
        handle_relock(writer);
        const uint64_t its_ms = hurry_writer(writer, reader);
        if (its_ms)
            next_ms = number_min(next_ms ? next_ms : last_ms, its_ms);
    }
    return next_ms;
}

static void end_wait(struct alarm *alarm, bool stopping)
{
    struct call *call = ((struct reader *)alarm)->call;
    (void)stopping;
    free(alarm);
    request_set_unique(call->unique);
    call->again(call);
    request_set_unique(0);
    call_free(call);
}

void open_wait(struct call *call)
{
    struct reader *reader = mem_alloc(sizeof *reader);
    *reader = (struct reader){.alarm = {.ino = call->fi.fh, .put_off = check_writers, .ring = end_wait},
                              .call = call,
                              .began_ns = clock_ns()};
    writeback_set_alarm(call->mount->writeback, &reader->alarm);
}
