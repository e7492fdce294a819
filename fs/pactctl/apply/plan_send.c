/* Turns a plan into operations, and sends those as one transaction or in steps. */
#include "fs/pactctl/apply/plan.h"

#include "fs/pactctl/tool/ask.h"
#include "fs/pactctl/tool/explain.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "replica/state/apply/apply.h"
#include <inttypes.h>
#include <sys/stat.h>

enum {
    OPERATION_BYTES = 256, /* the allowance for an encoded operation without its path and payload */
};

struct operation_note {
    const struct plan_item
        *item; /* Adjacent operations of one item stay in one step, because the first ones guard the rest. */
    size_t bytes;
};

struct operations {
    struct request *list;
    struct operation_note *notes;
    size_t count, capacity, note_capacity;
    const struct plan_item *item; /* the item at work */
    struct where at;              /* its path */
    struct edit *edits;           /* two for that item */
};

static void add_operation(struct operations *ops, struct request request, size_t payload)
{
    ops->list = mem_reserve(ops->list, &ops->capacity, ops->count + 1, sizeof *ops->list);
    ops->notes = mem_reserve(ops->notes, &ops->note_capacity, ops->count + 1, sizeof *ops->notes);
    ops->notes[ops->count] = (struct operation_note){ops->item, OPERATION_BYTES + ops->at.path.len + payload};
    ops->list[ops->count++] = request;
}

/* --- the operations of an item --- */

/* The deletion of a child or of another name moves the zxid, so only the version guards such a znode. */
static void add_delete(struct operations *ops, const struct node_stat *is, bool force)
{
    const struct op_delete op = {.at = ops->at,
                                 .type = force ? DELETE_ANY : DELETE_UNUSED,
                                 .version = is->version,
                                 .expect_id = is->id,
                                 .expect_zxid =
                                     is->children == 0 && is->names == 1 ? number_max(is->change_zxid, is->pzxid) : 0};
    add_operation(ops, (struct request){.kind = OP_DELETE, .delete = op}, 0);
}

static void add_write(struct operations *ops, struct write_base base)
{
    const struct tar_znode *wanted = ops->item->wanted;
    ops->edits[0] = (struct edit){.kind = wanted->stat.no_data ? EDIT_DROP : EDIT_TRUNCATE};
    ops->edits[1] = (struct edit){.kind = EDIT_PUT, .data = wanted->data};
    const struct op_write op = {.at = ops->at,
                                .version = NO_VERSION_CHECK,
                                .edits = ops->edits,
                                .count = wanted->data.len > 0 ? 2 : 1,
                                .base = base};
    add_operation(ops, (struct request){.kind = OP_WRITE, .write = op}, wanted->data.len);
}

static void add_set_attr(struct operations *ops, uint32_t mask, int64_t aversion)
{
    struct request request = tar_attributes_request(ops->at, &ops->item->wanted->stat);
    request.set_attr.mask = mask;
    request.set_attr.aversion = aversion;
    add_operation(ops, request, 0);
}

static void add_xattrs(struct operations *ops, struct bytes present)
{
    const struct tar_znode *wanted = ops->item->wanted;
    struct bytes name, value;
    for (struct bytes left = present; xattr_next(&left, &name, &value);)
        if (tar_xattr_named(wanted, name) == NULL)
            add_operation(ops, (struct request){.kind = OP_REMOVE_XATTR, .xattr = {.at = ops->at, .name = name}},
                          name.len);
    for (size_t i = 0; i < wanted->xattr_count; i++) {
        const struct op_xattr op = {
            .at = ops->at, .name = bytes_of_text(wanted->xattrs[i].name), .value = wanted->xattrs[i].value};
        if (!xattr_find(present, op.name, &value) || !bytes_equal(value, op.value))
            add_operation(ops, (struct request){.kind = OP_SET_XATTR, .xattr = op}, op.name.len + op.value.len);
    }
}

static void add_policy(struct operations *ops)
{
    const struct bytes policy = ops->item->wanted->policy;
    add_operation(ops, (struct request){.kind = OP_SET_POLICY, .set_policy = {ops->at, policy}}, policy.len);
}

/* A client must see a later time, even if this host's clock is behind. */
static int64_t now_after(int64_t then_ns)
{
    enum { NS_PER_MS = 1000000 };
    const int64_t now_ns = clock_wall_ns();
    return then_ns < now_ns - NS_PER_MS || then_ns > INT64_MAX - NS_PER_MS ? now_ns : then_ns + NS_PER_MS;
}

/* Writes the content with a chosen version, which only OP_RESTORE can do. `is` is NULL for a znode that is new. */
static void add_restore(struct operations *ops, const struct node_stat *is)
{
    const struct tar_znode *wanted = ops->item->wanted;
    const struct plan_versions *versions = &ops->item->versions;
    const int64_t now_ns = now_after(is != NULL ? is->data_mtime_ns : wanted->stat.data_mtime_ns);
    struct op_restore op = {.create = tar_create_operation(wanted, ops->at),
                            .replace = true,
                            .version = versions->data,
                            .aversion = is != NULL ? is->aversion : versions->attributes,
                            .btime_ns = is != NULL ? is->btime_ns : now_ns,
                            .data_mtime_ns = now_ns};
    if (wanted->stat.kind == KIND_DIRECTORY) {
        op.cversion = (uint32_t)number_max(versions->children, wanted->stat.cversion);
        op.sequence = wanted->stat.sequence;
    }
    add_operation(ops, (struct request){.kind = OP_RESTORE, .restore = op}, wanted->data.len + wanted->acl.len);
}

/* OP_RESTORE refuses a mount's file, and also sets the ACL list. */
static bool skips_versions(const struct plan_item *item, const struct node_stat *is)
{
    return item->versions.data > (uint64_t)is->version + 1 && is->any_kind && !tar_lacks_digests(item->wanted);
}

/* The base of a write guards the znode's id and content. A change of no attribute still checks their version. */
static void add_change(struct operations *ops, const struct node_stat *is)
{
    const unsigned parts = ops->item->parts;
    const struct bytes acl = ops->item->wanted->acl;
    const bool skips = skips_versions(ops->item, is);
    if ((parts & PART_CONTENT) && !skips) {
        add_write(ops, (struct write_base){is->id, is->mzxid});
    } else {
        add_operation(ops,
                      (struct request){.kind = OP_CHECK,
                                       .check = {.at = ops->at, .version = NO_VERSION_CHECK, .expect_id = is->id}},
                      0);
        add_operation(ops, (struct request){.kind = OP_CHECK, .check = {.at = ops->at, .version = is->version}}, 0);
    }
    if (skips) {
        add_set_attr(ops, 0, is->aversion);
        add_restore(ops, is);
    }
    if (parts & PART_XATTRS)
        add_xattrs(ops, node_xattrs(ops->item->present));
    if (parts & PART_POLICY)
        add_policy(ops);
    if (parts & PART_QUOTA) /* The new quota is set when the directory has its new content. */
        add_operation(ops, (struct request){.kind = OP_SET_QUOTA, .set_quota.at = ops->at}, 0);
    add_set_attr(ops, (parts & PART_MODE ? ATTR_MODE : 0u) | (parts & PART_OWNER ? ATTR_UID | ATTR_GID : 0u),
                 is->aversion);
    if (parts & PART_ACL)
        add_operation(
            ops,
            (struct request){.kind = OP_SET_ACL, .set_acl = {.at = ops->at, .aversion = NO_VERSION_CHECK, .acl = acl}},
            acl.len);
}

/* Returns whether a creation alone would give the wrong kind, versions or sequence counter. A znode of any kind is
 * created as a file exactly if it has data. */
static bool needs_restore(const struct plan_item *item)
{
    const struct node_stat *should = &item->wanted->stat;
    if (should->any_kind && (should->kind == KIND_FILE) != (item->wanted->data.len > 0))
        return true;
    if (should->kind == KIND_DIRECTORY && (should->sequence > 0 || item->versions.children > 0))
        return true;
    return item->versions.data > 0 || item->versions.attributes > 0;
}

/* Returns the mode of a new znode. A file of any kind is never created executable, and its owner may have to write it.
 */
static uint32_t first_mode(const struct tar_znode *wanted)
{
    if (wanted->stat.any_kind && wanted->stat.kind == KIND_FILE)
        return (wanted->stat.mode & DEFFILEMODE) | S_IWUSR;
    return tar_create_operation(wanted, (struct where){0}).mode;
}

/* OP_RESTORE could create the znode too, but would not advance the parent's cversion. */
static void add_create(struct operations *ops)
{
    const struct tar_znode *wanted = ops->item->wanted;
    const bool restores = needs_restore(ops->item);
    struct op_create create = tar_create_operation(wanted, ops->at);
    create.mode = first_mode(wanted);
    if (restores) {
        create.data = bytes_of_text(wanted->stat.kind == KIND_FILE ? "x" : "");
        create.no_data = false;
    }
    add_operation(ops, (struct request){.kind = OP_CREATE, .create = create}, create.data.len + create.acl.len);
    if (restores)
        add_restore(ops, NULL);
    add_xattrs(ops, (struct bytes){0});
    if (wanted->policy.len > 0)
        add_policy(ops);
}

/* A process keeps the old znode, as it does after install(1). A local file says nothing about owners and attributes. */
static void add_replacement(struct operations *ops, const struct node_stat *is, bool force)
{
    const struct plan_item *item = ops->item;
    add_delete(ops, is, force);
    if (!item->wanted->is_plain) {
        add_create(ops);
        return;
    }
    struct op_create create = tar_create_operation(item->wanted, ops->at);
    struct op_xattr xattr = {.at = ops->at};
    create.uid = is->uid;
    create.gid = is->gid;
    create.lifetime.ttl_ms = is->ttl_ms;
    create.acl = node_acl(item->present);
    add_operation(ops, (struct request){.kind = OP_CREATE, .create = create}, create.data.len + create.acl.len);
    for (struct bytes left = node_xattrs(item->present); xattr_next(&left, &xattr.name, &xattr.value);)
        add_operation(ops, (struct request){.kind = OP_SET_XATTR, .xattr = xattr}, xattr.name.len + xattr.value.len);
}

static void add_first_operations(struct operations *ops, bool force)
{
    const struct plan_item *item = ops->item;
    struct node_stat is = {0};
    if (item->present != NULL)
        node_stat(item->present, &is);
    if (item->action == PLAN_DELETE) {
        add_delete(ops, &is, force);
    } else if ((item->parts & PART_CONTENT) && !is.any_kind && !item->wanted->has_links &&
               plan_is_program(item->present)) {
        add_replacement(ops, &is, force);
    } else if (item->action == PLAN_CHANGE) {
        add_change(ops, &is);
    } else if (item->action == PLAN_CREATE) {
        add_create(ops);
    } else {
        const struct where of = is.id != 0 ? (struct where){.id = is.id} : where_of(item->wanted->place);
        add_operation(ops, (struct request){.kind = OP_LINK, .link = {of, ops->at}}, of.path.len);
    }
}

/* A quota or a mode could keep the content of a directory from being made. */
static void add_last_operations(struct operations *ops)
{
    const struct plan_item *item = ops->item;
    if (item->action != PLAN_CREATE && !(item->parts & PART_QUOTA))
        return;
    const struct node_stat *should = &item->wanted->stat;
    if (should->max_bytes > 0 || should->max_nodes > 0)
        add_operation(
            ops, (struct request){.kind = OP_SET_QUOTA, .set_quota = {ops->at, should->max_bytes, should->max_nodes}},
            0);
    if (item->action == PLAN_CREATE && first_mode(item->wanted) != should->mode)
        add_set_attr(ops, ATTR_MODE, NO_VERSION_CHECK);
}

static bool frees_room(const struct plan_item *item)
{
    return item->action == PLAN_DELETE ||
           ((item->parts & PART_CONTENT) && item->wanted->data.len < data_size(node_data(item->present)));
}

static void turn_to_item(struct operations *ops, const struct plan *plan, size_t index, struct edit *edits)
{
    ops->item = &plan->items[index];
    ops->at = where_of(ops->item->path);
    ops->edits = edits + 2 * index;
}

/* The condition counts as a part of the first item, so it is never a step of its own. */
static void add_condition(struct operations *ops, const struct plan *plan)
{
    const struct bytes all = plan->condition.unchanged;
    for (size_t at = 0; plan->condition.since_zxid != 0 && at < all.len; at += LIMIT_CHECKED_BYTES) {
        struct request request = {.kind = OP_CHECK, .check = plan->condition};
        request.check.unchanged =
            (struct bytes){plan->read + at, (size_t)number_min(all.len - at, LIMIT_CHECKED_BYTES)};
        add_operation(ops, request, request.check.unchanged.len);
    }
}

/* What frees room comes first, so that a quota refuses only a result that is too large. */
static void build_operations(struct operations *ops, const struct plan *plan, struct edit *edits, bool force)
{
    for (int frees = 1; frees >= 0; frees--)
        for (size_t i = 0; i < plan->count; i++) {
            turn_to_item(ops, plan, i, edits);
            if (frees_room(ops->item) != frees)
                continue;
            if (ops->count == 0)
                add_condition(ops, plan);
            add_first_operations(ops, force);
        }
    for (size_t i = plan->count; i-- > 0;) {
        turn_to_item(ops, plan, i, edits);
        add_last_operations(ops);
    }
}

/* --- sending --- */

/* Returns the end of the longest step from `first` on. That is `first` if even one item is too large. */
static size_t end_of_step(const struct operations *ops, size_t first)
{
    size_t end = first, bytes = 0;
    for (size_t i = first; i < ops->count && i - first < LIMIT_MULTI_OPS; i++) {
        bytes += ops->notes[i].bytes;
        if (bytes > STEP_BYTES)
            break;
        if (i + 1 == ops->count || ops->notes[i + 1].item != ops->notes[i].item)
            end = i + 1;
    }
    return end;
}

static int check_operations(const struct operations *ops, bool in_steps)
{
    size_t bytes = 0;
    for (size_t i = 0; i < ops->count; i++) {
        const struct plan_item *item = ops->notes[i].item;
        const int code = request_check(&ops->list[i]);
        if (code != ERR_OK)
            return fail("%s: %s", item->path, error_text(code));
        if ((item->action == PLAN_CREATE || (item->parts & PART_ACL)) && tar_lacks_digests(item->wanted))
            return fail("%s: this key may not read the digests of the ACL list", item->path);
        bytes += ops->notes[i].bytes;
    }
    if (!in_steps && end_of_step(ops, 0) < ops->count)
        return fail(
            "the change takes %zu operations and %zu bytes, but one transaction has at most %u operations and %d "
            "bytes; --steps allows several transactions",
            ops->count, bytes, LIMIT_MULTI_OPS, STEP_BYTES);
    for (size_t first = 0, end; first < ops->count; first = end) {
        end = end_of_step(ops, first);
        if (end == first)
            return fail("%s: the change of this znode does not fit into one transaction", ops->notes[first].item->path);
    }
    return EXIT_DONE;
}

/* A new name does not exist yet, so what is missing is something that the name needs. */
static const char *what_is_missing(struct tool *tool, const struct request *op)
{
    struct node_stat stat;
    if (op->kind == OP_LINK && ask_stat(tool, parent_of(op->link.at), &stat) == ERR_OK && stat.kind == KIND_DIRECTORY)
        return "the other name of this hard link is missing";
    return "the directory above is missing, or is no directory";
}

static const char *reason_of_refusal(struct tool *tool, const char *path, const struct request *op, int code)
{
    if ((op->kind == OP_CREATE || op->kind == OP_LINK) && (code == ERR_NO_NODE || code == ERR_NOT_DIR))
        return what_is_missing(tool, op);
    switch (code) {
    case ERR_BAD_VERSION:
    case ERR_BASE_CHANGED:
    case ERR_NO_NODE:
    case ERR_NOT_DIR:
    case ERR_EXISTS:
    case ERR_NOT_EMPTY:
        return "somebody has changed this znode meanwhile";
    case ERR_BUSY:
        return "a grant or a held lock would end, which needs --force";
    default:
        return explain_change(tool, where_of(path), code);
    }
}

const char *plan_outcome(const struct plan_sending *sending)
{
    return sending->transactions == 0 ? "nothing was changed" : "the earlier steps were made";
}

static int send_step(struct tool *tool, const struct operations *ops, size_t first, size_t end,
                     struct plan_sending *sending)
{
    struct result result = {0};
    struct progress progress = {.what = "applying, operations"};
    progress_show(&progress, first, ops->count);
    client_call(tool->client, &(struct request){.kind = OP_MULTI, .multi = {ops->list + first, end - first}}, &result);
    progress_end(&progress);
    if (result.code != ERR_OK && result.zxid == 0)
        return fail("%s; the change may or may not have been made, and -n shows what is left", error_text(result.code));
    const size_t failed = result.failed < end - first ? first + result.failed : first;
    const char *path = ops->notes[failed].item->path;
    if (result.code == ERR_BAD_VERSION && ops->list[failed].kind == OP_CHECK && ops->list[failed].check.since_zxid != 0)
        return PLAN_OUTDATED;
    if (result.code != ERR_OK)
        return fail("%s: %s; %s", path, reason_of_refusal(tool, path, &ops->list[failed], result.code),
                    plan_outcome(sending));
    char *earlier = sending->zxids;
    sending->zxids =
        mem_format("%s%s0x%" PRIx64, earlier != NULL ? earlier : "", earlier != NULL ? "," : "", result.zxid);
    free(earlier);
    sending->transactions++;
    sending->last_zxid = result.zxid;
    return EXIT_DONE;
}

int plan_send(struct tool *tool, const struct plan *plan, struct plan_sending *sending)
{
    struct operations ops = {0};
    struct edit *edits = mem_array(2 * plan->count + 1, sizeof *edits);
    build_operations(&ops, plan, edits, sending->force);
    int code = check_operations(&ops, sending->in_steps);
    for (size_t first = 0, end; code == EXIT_DONE && !sending->only_checks && first < ops.count; first = end) {
        end = end_of_step(&ops, first);
        code = send_step(tool, &ops, first, end, sending);
    }
    free(ops.list);
    free(ops.notes);
    free(edits);
    return code;
}
