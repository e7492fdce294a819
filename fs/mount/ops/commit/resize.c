#include "fs/mount/ops/commit/resize.h"

#include <stdlib.h>

#include "fs/mount/base/request_id.h"
#include "fs/mount/files/handle.h"
#include "proto/base/memory.h"

/* A truncate(2) of a file that has writers. */
struct resize {
    fuse_req_t req;
    uint64_t unique;
    fuse_ino_t ino;
    uint64_t size;
    struct node_change *change;
    void (*finish)(fuse_req_t req, const struct node_change *change, int code); /* the caller's own `finish` */
    struct handle *writer; /* This reference keeps the struct file alive. */
    struct admission admission;
};

static void submit_size(fuse_req_t req, struct node_change *change, uint64_t size, bool empties_first)
{
    size_t count = 0;
    if (empties_first)
        change->edits[count++] = (struct edit){.kind = EDIT_TRUNCATE};
    change->edits[count++] = (struct edit){.kind = EDIT_TRUNCATE, .offset = size};
    change->ops[0] = (struct request){
        .kind = OP_WRITE,
        .write = {.at = {.id = change->id}, .version = NO_VERSION_CHECK, .edits = change->edits, .count = count}};
    by_path_submit(req, change);
}

static void cut_staged(const struct resize *resize)
{
    struct mount *mount = mount_of(resize->req);
    const pid_t tid = fuse_req_ctx(resize->req)->pid;
    struct handle *writer;
    for (uint64_t fh = 0; (writer = files_next_staged(mount, resize->ino, tid, fh)); handle_unlock(writer)) {
        fh = writer->fh;
        handle_relock(writer);
        handle_follow_size(writer, resize->size);
    }
}

static void finish_resize(fuse_req_t req, const struct node_change *change, int code)
{
    struct resize *resize = change->arg;
    struct mount *mount = mount_of(req);
    const bool done = code == ERR_OK || change->gone;
    if (done)
        cut_staged(resize);
    files_end_admission(mount, &resize->admission, done);
    resize->finish(req, change, code);
    handle_unref(resize->writer);
    free(resize);
}

/* This may run inside the `finish` of another call, whose request number must be put back. */
static void submit_admitted(void *arg)
{
    struct resize *resize = arg;
    const uint64_t outer = request_unique();
    if (!files_admit(mount_of(resize->req), resize->ino, &resize->admission))
        return;
    request_set_unique(resize->unique);
    submit_size(resize->req, resize->change, resize->size, resize->admission.carries);
    request_set_unique(outer);
}

void resize_submit(fuse_req_t req, fuse_ino_t ino, uint64_t size, struct node_change *change)
{
    struct handle *writer = files_next_writer(mount_of(req)->files, ino, 0);
    if (!writer) {
        submit_size(req, change, size, false);
        return;
    }
    struct resize *resize = mem_alloc(sizeof *resize);
    *resize = (struct resize){.req = req,
                              .unique = request_unique(),
                              .ino = ino,
                              .size = size,
                              .change = change,
                              .finish = change->finish,
                              .writer = writer,
                              .admission = {.again = submit_admitted, .arg = resize}};
    change->finish = finish_resize;
    change->arg = resize;
    submit_admitted(resize);
}
