#include "fs/mount/ops/open_wait.h"

#include <stdlib.h>

#include "fs/mount/base/request_id.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/files/writeback.h"
#include "fs/mount/ops/commit/commit.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/os/clock.h"

struct reader {
    struct alarm alarm; /* It comes first, so that a pointer to it can be cast to the reader. */
    struct call *call;
    uint64_t began_ms; /* later writes are not waited for */
};

/* Commits the earlier writes of other families if their time has come. Returns what written_hurry returns. */
static uint64_t hurry_writers(struct mount *mount, fuse_ino_t ino, pid_t tid, uint64_t began_ms)
{
    struct family family;
    struct file *file = files_enter(mount, ino, tid, KINSHIP_ANY, &family);
    if (!file)
        return 0;
    const uint64_t next_ms = written_hurry(files_machine(mount), &file->written, &family, began_ms, clock_ms());
    files_leave(mount, file);
    if (next_ms)
        commits_run(mount);
    return next_ms;
}

bool open_must_wait(fuse_req_t req, fuse_ino_t ino)
{
    struct mount *mount = mount_of(req);
    return files_in_flux(mount->files, ino) && mount_writable(mount) == ERR_OK &&
           hurry_writers(mount, ino, fuse_req_ctx(req)->pid, clock_ms());
}

static uint64_t check_writers(struct alarm *alarm)
{
    const struct reader *reader = (struct reader *)alarm;
    struct mount *mount = reader->call->mount;
    const uint64_t last_ms = reader->began_ms + DEFAULT_COMMIT_MS + NO_LEADER_GRACE_MS;
    if (clock_ms() >= last_ms || mount_writable(mount) != ERR_OK)
        return 0;
    return number_min(last_ms,
                      hurry_writers(mount, alarm->ino, fuse_req_ctx(reader->call->req)->pid, reader->began_ms));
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
                              .began_ms = clock_ms()};
    writeback_set_alarm(call->mount->writeback, &reader->alarm);
}
