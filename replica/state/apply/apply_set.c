/* apply_set.c - what changes one znode in its place: data, attributes, xattrs, policy, quota; and OP_CHECK. */
#include "proto/base/number.h"
#include "replica/state/apply/apply_internal.h"
#include "replica/state/base/wire.h"
#include "replica/state/internal.h"

/* `perm`: what a client needs for it. */
static int find_version(struct apply *apply, struct where at, int64_t version, enum acl_perm perm, struct node **node)
{
    int code;
    *node = apply_find(apply, at, &code);
    if (*node == NULL)
        return code;
    *node = node_target(*node);
    code = apply_may(apply, *node, perm);
    if (code != ERR_OK)
        return code;
    if (version != NO_VERSION_CHECK && version != (*node)->attr.version)
        return ERR_BAD_VERSION;
    apply_result_id(apply, *node);
    return ERR_OK;
}

static int find_directory(struct apply *apply, struct where at, struct node **node)
{
    int code = find_version(apply, at, NO_VERSION_CHECK, ACL_ADMIN, node);
    return code == ERR_OK && !node_is_directory(*node) ? ERR_NOT_DIR : code;
}

/* --- data --- */

void apply_birth(struct apply *apply, struct node *node)
{
    if (node->more == NULL || node->more->attr.unborn_of == 0)
        return;
    struct change *change = changes_add(apply->changes, CHANGE_CREATE, node);
    if (change != NULL) {
        change->unborn = false;
        change->birth = true;
    }
    apply_changed(apply, node);
    if (apply->state->version >= STATE_VERSION_DISTINCT_TIMES)
        apply_listing_changed(apply, node->parent);
    lifetime_unindex(apply->state, node);
    tree_uncount_unborn(node);
    node->more->attr.unborn_of = 0;
    lifetime_index(apply->state, node);
}

static bool discards_data(const struct op_write *op)
{
    for (const struct edit *edit = op->edits; edit < op->edits + op->count; edit++)
        if (edit->kind == EDIT_DROP || edit->kind == EDIT_REMOVE_HEAD ||
            (edit->kind == EDIT_TRUNCATE && edit->offset == 0))
            return true;
    return op->base.id != 0;
}

static void note_overwrite(struct node *node, const struct op_write *op)
{
    bool overwrites = false;
    for (const struct edit *edit = op->edits; edit < op->edits + op->count; edit++)
        overwrites |=
            (edit->kind == EDIT_PUT || edit->kind == EDIT_TRUNCATE) && edit->offset < data_size(node->attr.data);
    if (overwrites && !discards_data(op))
        node_need_more(node)->attr.overwritten = node->attr.version + 1;
    else if (node->more != NULL && discards_data(op))
        node->more->attr.overwritten = 0;
}

static struct byte_span span_of_puts(const struct op_write *op, size_t new_size)
{
    struct byte_span span = {0};
    for (const struct edit *edit = op->edits; edit < op->edits + op->count; edit++) {
        if (edit->kind == EDIT_APPEND && span.to > 0 && edit + 1 == op->edits + op->count)
            return (struct byte_span){span.from, (uint32_t)new_size};
        if (edit->kind != EDIT_PUT)
            return (struct byte_span){0};
        if (edit->data.len > 0)
            span = (struct byte_span){(uint32_t)number_min(span.to ? span.from : UINT32_MAX, edit->offset),
                                      (uint32_t)number_max(span.to, edit->offset + edit->data.len)};
    }
    return span;
}

static void set_data(struct apply *apply, struct node *node, struct data *data, const struct op_write *op)
{
    const bool dropped = op->edits[op->count - 1].kind == EDIT_DROP;
    int64_t growth = (int64_t)data_size(data) - (int64_t)data_size(node->attr.data);
    apply_changed(apply, node);
    times_set_written(apply_date(apply), node, op);
    const uint32_t counts_from = data_size(node->attr.data) > 0 ? STATE_VERSION_REWRITES : STATE_VERSION_EMPTY_REWRITES;
    if (apply->state->version >= counts_from && discards_data(op))
        node->attr.rewrites = (node->attr.rewrites + 1u) & LIMIT_REWRITES;
    if (apply->state->version >= STATE_VERSION_SPARING_EDITS)
        note_overwrite(node, op);
    node_set_data(node, data);
    node->attr.flags =
        (dropped ? node->attr.flags | NODE_NO_DATA : node->attr.flags & (NODE_FLAGS - NODE_NO_DATA)) & NODE_FLAGS;
    node->attr.version++;
    node->attr.mzxid = apply->state->zxid;
    bool directory = node_is_directory(node);
    if (directory)
        node_directory(node)->attr.data_mtime_ns = apply->now_ns;
    tree_account(apply->state, directory ? node : node->parent, growth, 0);
    struct change *change = changes_add(apply->changes, CHANGE_DATA, node);
    if (change != NULL)
        change->put = span_of_puts(op, data_size(node->attr.data));
}

/* What has data is a file, if it may be one. NULL: the ids are used up. */
static struct node *suit_data(struct apply *apply, struct node *node, const struct data *data)
{
    bool reshape = data_size(data) > 0 && node_is_directory(node) && apply_may_reshape(apply, node);
    return reshape ? apply_reshape(apply, node) : node;
}

/* Takes over the data. */
static int replace_data(struct apply *apply, struct node *node, struct data *data, const struct op_write *op)
{
    int64_t growth = (int64_t)data_size(data) - (int64_t)data_size(node->attr.data);
    int code = quota_check(apply->state, node->parent, NULL, growth, 0);
    if (code == ERR_OK) {
        node = suit_data(apply, node, data);
        code = node == NULL ? ERR_NO_SPACE : ERR_OK;
    }
    if (code != ERR_OK) {
        data_unref(data);
        return code;
    }
    apply_birth(apply, node);
    set_data(apply, node, data, op);
    apply_result_id(apply, node);
    return ERR_OK;
}

/* The result must not depend on the bytes of the file, because the history repeats entries without them (pager.h). */
static bool has_base(const struct node *node, const struct op_write *op)
{
    if (op->base.id != 0 && (op->base.id != node->id || op->base.mzxid != node->attr.mzxid))
        return false;
    if (op->count == 0 || op->edits->kind != EDIT_REMOVE_HEAD)
        return true;
    struct reader mark = {op->edits->data.at, op->edits->data.len, false};
    const uint32_t later_writes = node->attr.version - get_u32(&mark), rewrites = get_u32(&mark);
    const uint32_t overwritten = node->more == NULL ? 0 : node->more->attr.overwritten;
    return op->edits->offset <= data_size(node->attr.data) && rewrites == node->attr.rewrites &&
           node->attr.version - overwritten >= later_writes;
}

static int write_data(struct apply *apply, struct node *node, const struct op_write *op)
{
    if (!has_base(node, op))
        return ERR_BASE_CHANGED;
    if (op->count == 0 && node_is_unborn(node)) {
        apply_birth(apply, node);
        times_set_written(apply_date(apply), node, op);
    }
    if (op->count == 0)
        return ERR_OK;
    struct data *data;
    int code = apply_edits(apply, node->attr.data, op, &data);
    return code == ERR_OK ? replace_data(apply, node, data, op) : code;
}

/* Adds to the changes of a write, which begin at `first`, what its writer does with the file. */
static void report_end(struct apply *apply, struct node *node, enum write_end end, size_t first)
{
    struct changes *changes = apply->changes;
    for (size_t i = first; i < changes->count; i++)
        changes->list[i].stays_open = end == WRITE_STAYS_OPEN || end == WRITE_REOPENS;
    if (end == WRITE_CLOSES && changes->count == first)
        changes_add(changes, CHANGE_CLOSE_WRITE, node);
}

int apply_write(struct apply *apply, const struct op_write *op)
{
    struct node *node;
    int code = find_version(apply, op->at, op->version, ACL_WRITE, &node);
    if (code != ERR_OK)
        return code;
    if (node->attr.kind == KIND_SYMLINK)
        return ERR_INVALID;
    const bool reports = apply->changes != NULL && node->attr.kind == KIND_FILE;
    if (reports && op->end == WRITE_REOPENS && !node_is_unborn(node))
        changes_add(apply->changes, CHANGE_CLOSE_WRITE, node);
    const size_t first = apply->changes == NULL ? 0 : apply->changes->count;
    code = write_data(apply, node, op);
    if (code == ERR_OK && reports)
        report_end(apply, node, op->end, first);
    return code;
}

/* --- attributes --- */

static void set_times(struct apply *apply, struct node *node, const struct op_set_attr *op)
{
    bool set = (op->mask & (ATTR_ATIME | ATTR_ATIME_NOW)) != 0;
    bool was_set = node->more != NULL && node->more->attr.atime_set;
    int64_t atime_ns = was_set ? node->more->attr.atime_ns : node->attr.mtime_ns;
    if (set)
        atime_ns = op->mask & ATTR_ATIME ? op->atime_ns : apply->now_ns;
    if (op->mask & (ATTR_MTIME | ATTR_MTIME_NOW))
        node->attr.mtime_ns = op->mask & ATTR_MTIME ? op->mtime_ns : apply->now_ns;
    if (atime_ns != node->attr.mtime_ns) {
        struct more_attr *more = &node_need_more(node)->attr;
        more->atime_set = true;
        more->atime_ns = atime_ns;
    } else if (was_set) {
        node->more->attr.atime_set = false; /* atime follows mtime again */
        node->more->attr.atime_ns = 0;
    }
}

int apply_set_attr(struct apply *apply, const struct op_set_attr *op)
{
    struct node *node;
    bool touches = (op->mask & ~(uint32_t)(ATTR_ATIME_NOW | ATTR_MTIME_NOW)) == 0;
    int code = find_version(apply, op->at, NO_VERSION_CHECK, touches ? ACL_WRITE : ACL_ADMIN, &node);
    if (code != ERR_OK)
        return code;
    if (apply->actor.limits != NULL && !grant_may_give(apply->actor.limits, node, op))
        return ERR_NOT_PERMITTED;
    if (op->aversion != NO_VERSION_CHECK && op->aversion != node->attr.aversion)
        return ERR_BAD_VERSION;
    if (op->mask == 0)
        return ERR_OK;
    apply_changed(apply, node);
    node->attr.aversion++;
    if (op->mask & ATTR_MODE)
        node->attr.mode = op->mode & 07777;
    if (op->mask & ATTR_UID)
        node->attr.uid = op->uid;
    if (op->mask & ATTR_GID)
        node->attr.gid = op->gid;
    set_times(apply, node, op);
    times_set_changed(apply_date(apply), node, op);
    changes_add(apply->changes, CHANGE_ATTR, node);
    return ERR_OK;
}

/* --- xattrs --- */

static int edit_xattr(struct apply *apply, struct node *node, const struct op_xattr *op, const struct bytes *value)
{
    struct blob *edited;
    int code = xattr_edit(blob_bytes(node->more == NULL ? NULL : node->more->attr.xattrs), op->name, value, &edited);
    if (code != ERR_OK)
        return code;
    apply_changed(apply, node);
    struct more_attr *more = &node_need_more(node)->attr;
    blob_unref(more->xattrs);
    more->xattrs = edited;
    changes_add(apply->changes, CHANGE_ATTR, node);
    return ERR_OK;
}

int apply_set_xattr(struct apply *apply, const struct op_xattr *op)
{
    struct node *node;
    struct bytes old;
    int code = find_version(apply, op->at, NO_VERSION_CHECK, ACL_WRITE, &node);
    if (code != ERR_OK)
        return code;
    if (node->attr.kind == KIND_SYMLINK)
        return ERR_NOT_PERMITTED; /* as Linux has it for "user." */
    bool there = node_xattr(node, op->name, &old);
    if (there && op->flag == XATTR_MUST_CREATE)
        return ERR_EXISTS;
    if (!there && op->flag == XATTR_MUST_REPLACE)
        return ERR_NO_XATTR;
    return edit_xattr(apply, node, op, &op->value);
}

int apply_remove_xattr(struct apply *apply, const struct op_xattr *op)
{
    struct node *node;
    struct bytes old;
    int code = find_version(apply, op->at, NO_VERSION_CHECK, ACL_WRITE, &node);
    if (code != ERR_OK)
        return code;
    return node_xattr(node, op->name, &old) ? edit_xattr(apply, node, op, NULL) : ERR_NO_XATTR;
}

/* --- a directory's policy and quota --- */

int apply_set_policy(struct apply *apply, const struct op_set_policy *op)
{
    struct node *node;
    int code = find_directory(apply, op->at, &node);
    if (code != ERR_OK)
        return code;
    apply_changed(apply, node);
    struct directory_attr *directory = &node_directory(node)->attr;
    blob_unref(directory->policy);
    directory->policy = blob_new(op->policy.at, op->policy.len);
    changes_add(apply->changes, CHANGE_META, node);
    return ERR_OK;
}

int apply_set_quota(struct apply *apply, const struct op_set_quota *op)
{
    struct node *node;
    int code = find_directory(apply, op->at, &node);
    if (code != ERR_OK)
        return code;
    if (apply->actor.limits != NULL &&
        (node->parent == NULL || !grant_reaches(apply->actor.limits, node->parent, true, NULL)))
        return ERR_ACCESS; /* it is what others allow whoever was granted this directory */
    ancestry_flush(apply->state);
    if (apply->state->version >= STATE_VERSION_LOCKS && quota_below_use(node, op))
        return ERR_QUOTA;
    apply_changed(apply, node);
    node_directory(node)->attr.max_bytes = op->max_bytes;
    node_directory(node)->attr.max_nodes = op->max_nodes;
    changes_add(apply->changes, CHANGE_META, node);
    return ERR_OK;
}

static bool are_unchanged(struct apply *apply, const struct op_check *op)
{
    for (size_t at = 0; at < op->unchanged.len; at += sizeof(uint64_t)) {
        int code;
        const uint64_t id = le_get((const uint8_t *)op->unchanged.at + at, sizeof id);
        const struct node *node = apply_find(apply, (struct where){.id = id & ~CHECK_NAMES}, &code);
        if (node == NULL || node_target(node)->attr.change_zxid > op->since_zxid ||
            ((id & CHECK_NAMES) && node_is_directory(node) && node_directory(node)->attr.pzxid > op->since_zxid))
            return false;
    }
    return true;
}

/* Every mismatch has the same code, so the result does not tell what lies outside a grant. */
static int check_path(struct apply *apply, const struct op_check *op)
{
    int code;
    struct node *name = apply_find(apply, op->at, &code);
    if (name == NULL || node_target(name)->id != op->expect_id || !are_unchanged(apply, op))
        return ERR_BAD_VERSION;
    apply_result_id(apply, name);
    return ERR_OK;
}

int apply_check(struct apply *apply, const struct op_check *op)
{
    struct node *node;
    if (op->expect_id != 0)
        return check_path(apply, op);
    int code = find_version(apply, op->at, op->version, ACL_READ, &node);
    if (!op->must_not_exist || (code == ERR_ACCESS && apply->actor.limits != NULL))
        return code;
    return node == NULL ? ERR_OK : ERR_EXISTS;
}
