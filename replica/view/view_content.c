#include "replica/view/view_content.h"

#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/load/record_read.h"
#include "replica/state/record.h"
#include "replica/view/held.h"

/* Applies a patch to the view's data `from`. The caller owns a reference to *data. */
static int patch_data(const struct data *from, struct reader *in, struct data **data)
{
    uint32_t size = get_u32(in), count = get_u32(in);
    if (in->bad || size > LIMIT_FILE_BYTES || count > LIMIT_FILE_BYTES / LIMIT_BLOCK_BYTES)
        return ERR_CORRUPT;
    struct edit *edits = mem_new((count + 1) * sizeof *edits);
    edits[0] = (struct edit){.kind = EDIT_TRUNCATE, .offset = size};
    for (uint32_t i = 1; i <= count; i++) {
        edits[i] = (struct edit){.kind = EDIT_PUT, .offset = get_u64(in)};
        edits[i].data = get_bytes(in, get_u32(in));
    }
    int code = in->bad ? ERR_CORRUPT : data_edit(from, edits, count + 1, data);
    free(edits);
    return code == ERR_OK ? ERR_OK : ERR_CORRUPT;
}

static void skip_patch(struct reader *in)
{
    get_u32(in);
    for (uint32_t count = get_u32(in); count > 0 && !in->bad; count--) {
        get_u64(in);
        get_bytes(in, get_u32(in));
    }
}

int view_read_node(const struct state *view, enum view_content content, const struct view_step *step, struct reader *in,
                   struct node **fresh, uint64_t *parent)
{
    struct reader patch = *in;
    const bool has_patch = content == VIEW_PATCHED || content == VIEW_ASSEMBLED;
    if (has_patch) /* The id of the znode comes after the patch. */
        skip_patch(in);
    const struct bytes record = {in->at, in->left};
    if (content == VIEW_WHOLE) {
        table_prefetch(&view->by_name, record_name_hash(record));
        return record_read_node(record, fresh, parent, &(size_t){0});
    }
    if (content == VIEW_DRAFTED)
        return step->body != NULL ? record_read_node_with(record, step->body, fresh, parent) : ERR_CORRUPT;
    if (content == VIEW_HELD) {
        struct data *held = step->held != NULL ? held_find(step->held, get_u64(in)) : NULL;
        return held != NULL ? record_read_node_with(record, held, fresh, parent) : ERR_CORRUPT;
    }
    const struct node *there = tree_entry(view, get_u64(in));
    struct data *data = content == VIEW_ASSEMBLED ? view->view_pieces : there != NULL ? there->attr.data : NULL;
    /* The replica may not know yet that this view has dropped the content. */
    if (content == VIEW_ABSENT || data_is_absent(data))
        return record_read_node_absent(record, fresh, parent);
    if (!has_patch)
        return record_read_node_with(record, data, fresh, parent);
    int code = patch_data(data, &patch, &data);
    if (code != ERR_OK)
        return code;
    code = record_read_node_with(record, data, fresh, parent);
    data_unref(data);
    return code;
}

int view_take_piece(struct state *view, struct reader *in)
{
    const uint64_t offset = get_u64(in);
    struct data *before = view->view_pieces;
    if (in->bad || (offset != 0 && offset != data_size(before)) || in->left > LIMIT_FILE_BYTES - offset)
        return ERR_CORRUPT;
    view->view_pieces = data_append(offset == 0 ? NULL : before, get_bytes(in, in->left));
    data_unref(before);
    return ERR_OK;
}
