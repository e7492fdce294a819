#include "fs/mount/ops/commit/size_mtime.h"

#include <stdlib.h>

#include "fs/mount/base/request_id.h"
#include "fs/mount/files/handle.h"
#include "proto/base/memory.h"

/* A change of a file that has writers. */
struct ordered_change {
    fuse_req_t req;
    uint64_t unique;
    fuse_ino_t ino;
    struct node_change *change;
    void (*finish)(fuse_req_t req, const struct node_change *change, int code); /* The caller's own `finish`. */
    struct handle *writer; /* This reference keeps the struct file alive. */
    struct admission admission;
};

/* The first edit is a truncation to zero, which is sent only if the change carries one. */
void size_mtime_add_size(struct node_change *change, uint64_t size)
{
    change->edits[0] = (struct edit){.kind = EDIT_TRUNCATE};
    change->edits[1] = (struct edit){.kind = EDIT_TRUNCATE, .offset = size};
    change->ops[change->count++] = (struct request){
        .kind = OP_WRITE,
        .write = {.at = {.id = change->id}, .version = NO_VERSION_CHECK, .edits = change->edits + 1, .count = 1}};
}

static bool sets_size(const struct node_change *change)
{
    return change->ops[0].kind == OP_WRITE;
}

/* Returns the operation that sets the modification time, or NULL. */
static const struct op_set_attr *mtime_of(const struct node_change *change)
{
    const struct request *last = &change->ops[change->count - 1];
    return last->kind == OP_SET_ATTR && last->set_attr.mask & (ATTR_MTIME | ATTR_MTIME_NOW) ? &last->set_attr : NULL;
}

static void cut_staged(fuse_req_t req, fuse_ino_t ino, uint64_t size)
{
    struct mount *mount = mount_of(req);
    const pid_t tid = fuse_req_ctx(req)->pid;
    struct handle *writer;
    for (uint64_t fh = 0; (writer = files_next_staged(mount, ino, tid, fh)); handle_unlock(writer)) {
        fh = writer->fh;
        handle_relock(writer);
        handle_follow_size(writer, size);
    }
}

static void finish_ordered(fuse_req_t req, const struct node_change *change, int code)
{
    struct ordered_change *ordered = change->arg;
    struct mount *mount = mount_of(req);
    const struct op_set_attr *mtime = mtime_of(change);
    const bool done = code == ERR_OK || change->gone;
    if (done && sets_size(change))
        cut_staged(req, ordered->ino, change->edits[1].offset);
    if (done && mtime)
        files_set_mtime(mount->files, ordered->ino, mtime->mask & ATTR_MTIME ? &mtime->mtime_ns : NULL);
    files_end_admission(mount, &ordered->admission, done);
    ordered->finish(req, change, code);
    handle_unref(ordered->writer);
    free(ordered);
}

/* This may run inside the `finish` of another call, whose request number must be put back. */
static void submit_admitted(void *arg)
{
    struct ordered_change *ordered = arg;
    struct node_change *change = ordered->change;
    const uint64_t outer = request_unique();
    if (!files_admit(mount_of(ordered->req), ordered->ino, &ordered->admission))
        return;
    if (ordered->admission.carries) {
        change->ops[0].write.edits = change->edits;
        change->ops[0].write.count = 2;
    }
    request_set_unique(ordered->unique);
    by_path_submit(ordered->req, change);
    request_set_unique(outer);
}

void size_mtime_submit(fuse_req_t req, fuse_ino_t ino, struct node_change *change)
{
    const bool resizes = sets_size(change);
    struct handle *writer = resizes || mtime_of(change) ? files_next_writer(mount_of(req)->files, ino, 0) : NULL;
    if (!writer) {
        by_path_submit(req, change);
        return;
    }
    struct ordered_change *ordered = mem_alloc(sizeof *ordered);
    *ordered = (struct ordered_change){.req = req,
                                       .unique = request_unique(),
                                       .ino = ino,
                                       .change = change,
                                       .finish = change->finish,
                                       .writer = writer,
                                       .admission = {.writes = resizes, .again = submit_admitted, .arg = ordered}};
    change->finish = finish_ordered;
    change->arg = ordered;
    submit_admitted(ordered);
}
