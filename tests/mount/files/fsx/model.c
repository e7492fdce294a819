#include "tests/mount/files/fsx/model.h"

#include <assert.h>
#include <fcntl.h>
#include <string.h>

static void resize(struct content *content, size_t size)
{
    assert(size <= FILE_BYTES);
    if (size > content->size)
        memset(content->bytes + content->size, 0, size - content->size);
    content->size = size;
}

static void put(struct content *content, size_t offset, const uint8_t *at, size_t len)
{
    if (offset + len > content->size)
        resize(content, offset + len);
    memcpy(content->bytes + offset, at, len);
}

static void copy(struct content *to, const struct content *from)
{
    to->size = from->size;
    memcpy(to->bytes, from->bytes, from->size);
}

static bool only_cut(const struct stage *stage)
{
    return stage->staged && stage->cut && !stage->view.size;
}

struct stage *model_stage(struct model *model, struct handle *handle)
{
    return handle->own.staged ? &handle->own : &model->joint[handle->mount];
}

/* All there are: each handle's own, then the mounts'. */
static const struct stage *stage_at(const struct model *model, int i)
{
    return i < HANDLES ? &model->handles[i].own : &model->joint[i - HANDLES];
}

/* What the process began to stage last through a mount, and sees; NULL: nothing. */
static const struct stage *staged_last(const struct model *model, int mount)
{
    const struct stage *last = NULL;
    for (int i = 0; i < HANDLES + MOUNTS; i++) {
        const struct stage *stage = stage_at(model, i);
        bool shows = !only_cut(stage) || (stage->over == model->version && model->committed.size);
        if (stage->staged && shows && stage->mount == mount && (!last || stage->since > last->since))
            last = stage;
    }
    return last;
}

static void begin_staging(struct model *model, struct stage *stage, int mount)
{
    if (stage->staged)
        return;
    stage->staged = true;
    stage->mount = mount;
    stage->since = ++model->clock;
    copy(&stage->view, &model->committed);
}

static void end_staging(struct stage *stage)
{
    stage->staged = stage->written = stage->cut = false;
    stage->writes = 0;
    memset(stage->mine, 0, sizeof stage->mine);
}

static void move_on(struct handle *handle, const struct content *to)
{
    copy(&handle->version, to);
    handle->at_end = false;
}

/* What others only cut, through this mount, goes with the commit of `stage` (NULL: of a truncate). */
static void take_cuts(struct model *model, const struct stage *stage, int mount)
{
    for (int i = 0; i < HANDLES + MOUNTS; i++) {
        struct stage *other = (struct stage *)stage_at(model, i);
        if (other == stage || other->mount != mount || !only_cut(other))
            continue;
        resize(&model->committed, 0);
        end_staging(other);
    }
}

static void cut_stage(struct model *model, struct stage *stage, int mount, size_t size)
{
    bool was = only_cut(stage);
    begin_staging(model, stage, mount);
    resize(&stage->view, size);
    memset(stage->mine + size, false, FILE_BYTES - size);
    stage->low = stage->cut && stage->low < size ? stage->low : size;
    stage->cut = true;
    stage->over = was ? stage->over : model->version;
    stage->writes++;
}

void model_open(struct model *model, struct handle *handle)
{
    end_staging(&handle->own);
    move_on(handle, &model->committed);
    handle->position = handle->next = 0;
    handle->wrote = handle->moves_on = false;
    handle->small = model->committed.size <= SMALL;
    if (handle->flags & O_TRUNC) {
        end_staging(&model->joint[handle->mount]);
        cut_stage(model, &handle->own, handle->mount, 0);
    }
}

/* Where a handle writes now. */
static struct stage *stage_to_write(struct model *model, struct handle *handle)
{
    struct stage *stage = model_stage(model, handle);
    begin_staging(model, stage, handle->mount);
    handle->wrote |= stage != &handle->own;
    stage->written = true;
    return stage;
}

void model_write(struct model *model, struct handle *handle, size_t offset, const uint8_t *at, size_t len)
{
    struct stage *stage = stage_to_write(model, handle);
    put(&stage->view, offset, at, len);
    memset(stage->mine + offset, true, len);
    stage->writes++;
}

void model_punch(struct model *model, struct handle *handle, size_t offset, size_t len)
{
    static const uint8_t zeros[FILE_BYTES];
    const struct stage *stage = model_stage(model, handle);
    size_t size = stage->staged ? stage->view.size : model->committed.size;
    size_t end = offset + len < size ? offset + len : size;
    if (offset < end)
        model_write(model, handle, offset, zeros, end - offset);
}

void model_cut(struct model *model, struct handle *handle, size_t size)
{
    cut_stage(model, stage_to_write(model, handle), handle->mount, size);
}

static void put_staged(struct content *committed, const struct stage *stage)
{
    if (stage->cut)
        resize(committed, stage->low);
    for (size_t from = 0, end; from < stage->view.size; from = end + 1) {
        for (end = from; end < stage->view.size && stage->mine[end];)
            end++;
        if (end > from)
            put(committed, from, stage->view.bytes + from, end - from);
    }
    if (stage->cut)
        resize(committed, stage->view.size);
}

void model_commit(struct model *model, struct handle *handle, const uint8_t *append, size_t len)
{
    struct stage *stage = model_stage(model, handle);
    if (!stage->staged && !len)
        return;
    take_cuts(model, stage, handle->mount);
    if (stage->staged)
        put_staged(&model->committed, stage);
    if (len)
        put(&model->committed, model->committed.size, append, len);
    handle->wrote |= len && stage != &handle->own;
    model->version++;
    end_staging(stage);
    for (struct handle *other = model->handles; other < model->handles + HANDLES; other++)
        other->moves_on |= other->mount == handle->mount && (other->flags & O_ACCMODE) != O_RDONLY;
}

void model_truncate(struct model *model, int mount, size_t size)
{
    take_cuts(model, NULL, mount);
    for (int i = 0; i < HANDLES + MOUNTS; i++) {
        struct stage *stage = (struct stage *)stage_at(model, i);
        if (stage->staged && stage->mount == mount)
            cut_stage(model, stage, mount, size);
    }
    resize(&model->committed, size);
    model->version++;
}

const struct content *model_reads(struct model *model, struct handle *handle, size_t offset, size_t len)
{
    const struct stage *stage = model_stage(model, handle), *last = staged_last(model, handle->mount);
    const struct content *newest = last ? &last->view : &model->committed, *own = &handle->version;
    const bool grew =
        offset + len > own->size && newest->size > own->size && !memcmp(own->bytes, newest->bytes, own->size);
    if (stage == &handle->own)
        return &stage->view;
    if (stage->staged)
        move_on(handle, &stage->view);
    else if (!offset || offset != handle->next || handle->at_end || handle->moves_on || grew)
        move_on(handle, newest);
    handle->moves_on = false;
    return &handle->version;
}

void model_has_read(struct handle *handle, size_t offset, size_t len)
{
    handle->next = offset + len;
    handle->at_end = !len;
}

bool model_may_be_new(struct model *model, struct handle *handle)
{
    return !model_stage(model, handle)->staged &&
           (handle->small || handle->version.size <= SMALL || model->committed.size <= SMALL);
}

size_t model_size(const struct model *model, int mount)
{
    const struct stage *last = staged_last(model, mount);
    return last ? last->view.size : model->committed.size;
}

bool model_any_staged(const struct model *model, int mount)
{
    for (int i = 0; i < HANDLES + MOUNTS; i++)
        if (stage_at(model, i)->staged && stage_at(model, i)->mount == mount)
            return true;
    return false;
}
