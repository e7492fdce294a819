/* view_read.c - installs the records of a step in a view. See view.h. All input is validated. */
#include <stdlib.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/apply/changes.h"
#include "replica/state/base/wire.h"
#include "replica/state/load/record_read.h"
#include "replica/state/record.h"
#include "replica/state/snapshot.h"
#include "replica/view/leaving.h"
#include "replica/view/view_changes.h"
#include "replica/view/view_content.h"
#include "replica/view/view_locks.h"

struct state *view_new(void)
{
    struct state *view = state_new();
    view->view = true;
    view->version = STATE_VERSION;
    node_directory(view->root)->listing = LISTING_PARTIAL;
    return view;
}

void view_step_free(struct view_step *step)
{
    changes_free(&step->changes);
    data_unref(step->last_content);
    free(step->answers);
    free(step->relinked);
    free(step->lifted);
    view_bytes_free(&step->missed);
    *step = (struct view_step){0};
}

bool state_is_view(const struct state *state)
{
    return state->view;
}

uint64_t state_names_here(const struct state *state)
{
    return state->by_id.count;
}

uint64_t state_view_bytes(const struct state *state)
{
    return state->view_bytes;
}

bool node_is_partial(const struct node *node)
{
    return node_is_directory(node) && node_directory(node)->listing != LISTING_WHOLE;
}

/* The shelf is not among the root's names, so it comes last. */
static const struct node *next_in_preorder(const struct state *view, const struct node *node)
{
    if (node_first_child(node) != NULL)
        return node_first_child(node);
    for (; node != view->root; node = node->parent) {
        if (node->id == VIEW_SHELF_ID)
            return NULL;
        if (node->next != NULL)
            return node->next;
    }
    return tree_entry(view, VIEW_SHELF_ID);
}

const struct node *view_next_node(const struct state *view, const struct node *node)
{
    if (node == NULL)
        return view->root;
    do
        node = next_in_preorder(view, node);
    while (node != NULL && node_is_link(node));
    return node;
}

/* --- znodes --- */

static uint64_t weight_of(const struct node *node)
{
    return VIEW_NODE_BYTES + (data_is_absent(node->attr.data) ? 0 : data_size(node->attr.data));
}

void view_drop_content(struct state *view, uint64_t id)
{
    struct node *node = tree_node(view, id);
    if (node == NULL || !node_is_large_file(node))
        return;
    struct data *content = node->attr.data;
    view->view_bytes -= weight_of(node);
    node->attr.data = data_absent(data_size(content), data_hash(content));
    view->view_bytes += weight_of(node);
    data_unref(content);
}

/* The shelf has the root as its parent, but is not among the root's names. */
static void take_away(struct state *view, struct node *node)
{
    if (node->parent != NULL && node->id != VIEW_SHELF_ID)
        tree_leave(view, node);
    node->parent = NULL;
}

static void remove_one(struct state *view, struct node *node)
{
    while (!node_is_link(node) && node->attr.links > 0)
        remove_one(view, node_oldest_link(node));
    view->view_bytes -= weight_of(node);
    take_away(view, node);
    tree_forget(view, node);
    if (!node_is_link(node))
        view_drop_foreign_locks(view, node->id);
    node_free(node);
}

/* Removes a subtree, children first. The root is never removed. */
static void remove_tree(struct state *view, struct node *top)
{
    if (top == view->root)
        return;
    for (struct node *node = top, *parent; node != NULL; node = parent) {
        while (node_is_directory(node) && node_directory(node)->first != NULL)
            node = node_directory(node)->first;
        parent = node == top ? NULL : node->parent;
        remove_one(view, node);
    }
}

/* Swaps the attributes and data of `node` with those of the received `fresh`. Freeing `fresh` frees the old ones. */
static void exchange_content(struct state *view, struct node *node, struct node *fresh)
{
    const struct node_attr was = node->attr;
    view->view_bytes += weight_of(fresh) - weight_of(node);
    lifetime_unindex(view, node);
    if (node->parent != NULL)
        tree_uncount_unborn(node);
    node->attr = fresh->attr;
    node->attr.links = was.links;
    node->attr.name_len = was.name_len;
    const uint8_t name_len = fresh->attr.name_len;
    fresh->attr = was;
    fresh->attr.links = 0;
    fresh->attr.name_len = name_len;
    if (node->more != NULL || fresh->more != NULL) {
        struct more *to = node_need_more(node), *from = node_need_more(fresh);
        const struct more_attr more = to->attr;
        to->attr = from->attr;
        from->attr = more;
    }
    if (node_is_directory(node)) {
        const struct directory_attr directory = node_directory(node)->attr;
        node_directory(node)->attr = node_directory(fresh)->attr;
        node_directory(fresh)->attr = directory;
    }
    lifetime_index(view, node);
    if (node->parent != NULL)
        tree_count_unborn(node);
    node_trim(node);
}

/*
 * Moves a node, and removes any node that already has the new name. If that node still exists elsewhere, its own record
 * adds it again. Returns false if the node would move into its own subtree.
 */
static bool move_node(struct state *view, struct node *node, struct node *parent, struct bytes name)
{
    if (node->parent == parent && bytes_equal(node_name(node), name))
        return true;
    if (tree_within(parent, node))
        return false;
    take_away(view, node);
    struct node *there = tree_child(view, parent, name);
    if (there != NULL)
        remove_tree(view, there);
    union name old = node->name;
    uint8_t old_len = node->attr.name_len;
    name_set(&node->name, name);
    node->attr.name_len = (uint8_t)name.len;
    name_free(&old, old_len);
    node->parent = parent;
    tree_enter(view, node, NULL);
    return true;
}

/*
 * A view with thousands of names is probably being walked. Growing its tables bucket by bucket would take a fifth of
 * the walk's time, since each split fetches its nodes from cold memory. The reserved tables take 2.5 MiB.
 */
static void expect_many(struct state *view)
{
    enum { FEW_NAMES = 8 * 1024, MANY_NAMES = 384 * 1024 };
    if (view->by_id.count != FEW_NAMES)
        return;
    table_reserve(&view->by_id, MANY_NAMES);
    table_reserve(&view->by_name, MANY_NAMES);
}

/*
 * Inserts a new node, replacing any node of the same name. Returns false for a hard link whose file is not in the view,
 * or would be removed with the replaced node.
 */
static bool add_node(struct state *view, struct node *node, struct node *parent)
{
    struct node *there = tree_child(view, parent, node_name(node));
    if (node_is_link(node)) {
        struct node *target = tree_node(view, node->more->attr.target);
        if (target == NULL || node_is_directory(target) || (there != NULL && tree_within(target, there)))
            return false;
        node_leaf(node)->target = target;
    }
    if (there != NULL)
        remove_tree(view, there);
    view->view_bytes += weight_of(node);
    expect_many(view);
    tree_know(view, node);
    node->parent = parent;
    tree_enter(view, node, NULL);
    lifetime_index(view, node);
    if (node_is_directory(node))
        node_directory(node)->listing = LISTING_PARTIAL;
    return true;
}

static int add_shelf(struct state *view, struct node *fresh)
{
    const bool is_directory = node_is_directory(fresh);
    if (!is_directory || tree_entry(view, VIEW_SHELF_ID) != NULL) {
        node_free(fresh);
        return is_directory ? ERR_OK : ERR_CORRUPT;
    }
    view->view_bytes += weight_of(fresh);
    tree_know(view, fresh);
    fresh->parent = view->root;
    lifetime_index(view, fresh);
    node_directory(fresh)->listing = LISTING_PARTIAL;
    return ERR_OK;
}

static int install_node(struct state *view, struct node *fresh, uint64_t parent_id)
{
    if (fresh->id == VIEW_SHELF_ID)
        return add_shelf(view, fresh);
    struct node *node = tree_entry(view, fresh->id), *parent = tree_node(view, parent_id);
    bool fits = node == NULL || node->attr.kind == fresh->attr.kind;
    if (!fits || (node == view->root) != (parent_id == 0) || (parent != NULL && !node_is_directory(parent))) {
        node_free(fresh);
        return ERR_CORRUPT;
    }
    if (node != view->root && parent == NULL) { /* The parent has left the view meanwhile. */
        node_free(fresh);
        if (node != NULL)
            remove_tree(view, node);
        return ERR_OK;
    }
    if (node == NULL) {
        if (!add_node(view, fresh, parent))
            node_free(fresh);
        return ERR_OK;
    }
    if (!node_is_link(node))
        exchange_content(view, node, fresh);
    bool placed = node == view->root || move_node(view, node, parent, node_name(fresh));
    node_free(fresh);
    return placed ? ERR_OK : ERR_CORRUPT;
}

int view_put(struct state *view, struct node *fresh, uint64_t parent_id, uint32_t names)
{
    const uint64_t id = fresh->id;
    int code = install_node(view, fresh, parent_id);
    struct node *node = code == ERR_OK ? tree_node(view, id) : NULL;
    if (node == NULL || node_is_directory(node) || (names == 0 && node->more == NULL))
        return code;
    node_need_more(node);
    node_leaf(node)->names = names;
    node_trim(node);
    return code;
}

static void add_number(uint64_t **list, size_t *count, size_t *capacity, uint64_t id)
{
    *list = mem_reserve(*list, capacity, *count + 1, sizeof **list);
    (*list)[(*count)++] = id;
}

/* Works like view_put, and notes a file that is relinked. */
static int put_node(struct state *view, struct node *fresh, uint64_t parent, uint32_t names, struct view_step *step)
{
    const uint64_t id = fresh->id;
    const struct node *node = tree_node(view, id);
    struct node_stat before, after;
    if (node == NULL || node_is_directory(node))
        return view_put(view, fresh, parent, names);
    node_stat(node, &before);
    const int code = view_put(view, fresh, parent, names);
    if (code != ERR_OK || (node = tree_node(view, id)) == NULL)
        return code;
    node_stat(node, &after);
    if (before.names != after.names || before.withheld != after.withheld)
        add_number(&step->relinked, &step->relinked_count, &step->relinked_capacity, id);
    return ERR_OK;
}

static int take_node(struct state *view, struct reader *in, struct view_step *step)
{
    struct node *fresh;
    uint64_t parent;
    const enum view_content content = get_u8(in);
    const uint32_t names = get_u32(in);
    const int code = view_read_node(view, content, step, in, &fresh, &parent);
    return code == ERR_OK ? put_node(view, fresh, parent, names, step) : code;
}

/* --- directories --- */

/*
 * Removes the children that are not in the sorted list `kept`. The ids are collected first, because removing a znode
 * also removes its hard links, which may be in the same directory.
 */
static void drop_children(struct state *view, const struct node *directory, const uint64_t *kept, size_t kept_count)
{
    uint64_t *ids = mem_new((node_directory(directory)->children + 1u) * sizeof *ids);
    size_t count = 0;
    for (const struct node *child = node_directory(directory)->first; child != NULL; child = child->next)
        if (kept_count == 0 || bsearch(&child->id, kept, kept_count, sizeof *kept, number_compare) == NULL)
            ids[count++] = child->id;
    for (size_t i = 0; i < count; i++) {
        struct node *child = tree_entry(view, ids[i]);
        if (child != NULL)
            remove_tree(view, child);
    }
    free(ids);
}

static int leave_directory(struct state *view, struct reader *in)
{
    const struct node *directory = tree_node(view, get_u64(in));
    size_t count = in->left / sizeof(uint64_t);
    if (in->bad || directory == NULL || !node_is_directory(directory))
        return in->bad ? ERR_CORRUPT : ERR_OK;
    uint64_t *kept = mem_new((count + 1) * sizeof *kept);
    for (size_t i = 0; i < count; i++)
        kept[i] = get_u64(in);
    qsort(kept, count, sizeof *kept, number_compare);
    node_directory(directory)->listing = LISTING_PARTIAL;
    drop_children(view, directory, kept, count);
    free(kept);
    return ERR_OK;
}

static int take_sums(struct state *view, struct reader *in)
{
    const struct node *node = tree_node(view, get_u64(in));
    uint64_t bytes = get_u64(in), nodes = get_u64(in);
    if (node != NULL && node_is_directory(node)) {
        node_directory(node)->subtree_bytes = bytes;
        node_directory(node)->subtree_nodes = nodes;
    }
    return in->bad ? ERR_CORRUPT : ERR_OK;
}

/* --- results and answers --- */

static int take_result(struct state *view, struct reader *in, struct view_step *step)
{
    struct session *own = session_find(view, view->view_session);
    step->number = get_u64(in);
    step->result = (struct result){.zxid = get_u64(in)};
    step->result.id = get_u64(in);
    step->result.code = (int)get_u32(in);
    step->result.failed = get_u32(in);
    struct bytes name = get_bytes(in, get_u8(in));
    if (in->bad || own == NULL || step->number <= own->info.last_number)
        return ERR_CORRUPT;
    step->result.name_len = (uint32_t)name.len;
    memcpy(step->result.name, name.at, name.len);
    step->answered = true;
    if (step->number != own->info.last_number + 1)
        session_drop_results(own);
    session_add_result(own, step->number, 0, &step->result);
    return ERR_OK;
}

/* --- steps --- */

/* A newer state version is no error: a view applies no entries, and its records have the format that it requested. */
static void set_version(struct state *view, uint32_t version)
{
    view->version = version > STATE_VERSION ? STATE_VERSION : version;
}

static int take_globals(struct state *view, struct reader *in)
{
    set_version(view, get_u32(in));
    view->zxid = get_u64(in);
    view->stamp_ns = get_i64(in);
    get_u64(in); /* Skip the next znode id and session id, so that the view accepts any later id. */
    get_u64(in);
    view->next_id = LIMIT_NODE_ID + 1;
    view->next_session = INT64_MAX;
    get_copy(in, view->cluster, sizeof view->cluster);
    return in->bad ? ERR_CORRUPT : ERR_OK;
}

static int take_own_session(struct state *view, struct bytes payload)
{
    struct reader in = {payload.at, payload.len, false};
    view->view_session = get_u64(&in);
    return record_read_session(payload, view);
}

static int take_by_id(struct state *view, enum view_record kind, struct reader *in, struct view_step *step)
{
    uint64_t id = get_u64(in);
    struct node *node = tree_entry(view, id);
    if (in->bad)
        return ERR_CORRUPT;
    if (kind == VIEW_ANSWER)
        add_number(&step->answers, &step->answer_count, &step->answer_capacity, id);
    if (kind == VIEW_ANSWER && step->leaving != NULL)
        leaving_end(step->leaving, view, id);
    if (node == NULL || kind == VIEW_ANSWER)
        return ERR_OK;
    if (kind == VIEW_GONE) {
        remove_tree(view, node);
    } else if (kind == VIEW_LIFT && node != view->root) {
        take_away(view, node);
        add_number(&step->lifted, &step->lifted_count, &step->lifted_capacity, id);
    } else if (kind == VIEW_LISTED && node_is_directory(node)) {
        leaving_take_listed(step->leaving, node);
    }
    return ERR_OK;
}

static int take_record(struct state *view, enum view_record kind, struct bytes payload, struct view_step *step)
{
    struct reader in = {payload.at, payload.len, false};
    switch (kind) {
    case VIEW_GLOBALS:
        return take_globals(view, &in);
    case VIEW_SESSION:
        return take_own_session(view, payload);
    case VIEW_PRINCIPAL:
        return record_read_principal(payload, view);
    case VIEW_NODE:
        return take_node(view, &in, step);
    case VIEW_LAST_CONTENT:
        step->last_id = get_u64(&in);
        data_unref(step->last_content);
        step->last_content = data_ref(view->view_pieces);
        return in.bad ? ERR_CORRUPT : ERR_OK;
    case VIEW_PIECE:
        return view_take_piece(view, &in);
    case VIEW_LIFT:
    case VIEW_GONE:
    case VIEW_LISTED:
    case VIEW_ANSWER:
        return take_by_id(view, kind, &in, step);
    case VIEW_LEFT:
        return leave_directory(view, &in);
    case VIEW_SUMS:
        return take_sums(view, &in);
    case VIEW_LOCK:
        return view_take_lock(view, &in);
    case VIEW_UNLOCK:
        return view_give_up_lock(view, &in);
    case VIEW_CHANGE:
        return view_take_change(&in, &step->changes);
    case VIEW_RESULT:
        return take_result(view, &in, step);
    case VIEW_ENDED:
        return view_end_session(view, &in);
    case VIEW_MISSED:
        return view_take_missed(payload, step);
    case VIEW_MISSED_END:
        step->missed_end = true;
        return ERR_OK;
    case VIEW_ROOM:
        view->view_room = get_u64(&in);
        return in.bad ? ERR_CORRUPT : ERR_OK;
    case VIEW_FILE_LIMIT:
        view->file_limit = get_u64(&in);
        return in.bad || file_limit_check(view->file_limit) != ERR_OK ? ERR_CORRUPT : ERR_OK;
    case VIEW_POSITION:
        return ERR_OK; /* read_position handles it. */
    }
    return ERR_BAD_FORMAT;
}

int view_step_len(struct bytes records, size_t *len)
{
    struct reader in = {records.at, records.len, false};
    struct bytes payload;
    uint8_t kind;
    *len = 0;
    while (view_next_record(&in, &kind, &payload)) {
        if (kind != VIEW_POSITION)
            continue;
        *len = records.len - in.left;
        return payload.len == VIEW_POSITION_BYTES ? ERR_OK : ERR_CORRUPT;
    }
    return ERR_OK;
}

uint64_t view_step_number(struct bytes records, uint64_t session)
{
    enum { TAIL_BYTES = 2 * sizeof(uint64_t) };
    struct reader in = {(const uint8_t *)records.at + records.len - TAIL_BYTES, TAIL_BYTES, false};
    return get_u64(&in) == session ? get_u64(&in) : 0;
}

/* Reads the VIEW_POSITION that ends a step. The position covers all records of the step. */
static bool read_position(struct state *view, struct bytes records, struct view_step *step)
{
    if (records.len < VIEW_POSITION_BYTES)
        return false;
    struct reader in = {(const uint8_t *)records.at + records.len - VIEW_POSITION_BYTES, VIEW_POSITION_BYTES, false};
    uint32_t version = get_u32(&in);
    uint64_t zxid = get_u64(&in);
    int64_t stamp_ns = get_i64(&in);
    if (zxid < view->zxid)
        return false;
    set_version(view, version);
    view->zxid = zxid;
    view->stamp_ns = stamp_ns;
    step->changes.zxid = zxid;
    step->changes.session = get_u64(&in);
    step->changes.number = get_u64(&in);
    return true;
}

/* Removes the nodes that VIEW_LIFT detached and no record placed again. They have moved out of this view. */
static void drop_lifted(struct state *view, struct view_step *step)
{
    for (size_t i = 0; i < step->lifted_count; i++) {
        struct node *node = tree_entry(view, step->lifted[i]);
        if (node != NULL && node->parent == NULL)
            remove_tree(view, node);
    }
    step->lifted_count = 0;
}

int view_install(struct state *view, struct bytes records, struct view_step *step)
{
    struct reader in = {records.at, records.len, false};
    struct bytes payload;
    uint8_t kind;
    int code = ERR_OK;
    changes_clear(&step->changes);
    step->answered = false;
    step->answer_count = step->relinked_count = 0;
    step->missed_end = false;
    step->last_id = 0;
    data_unref(step->last_content);
    step->last_content = NULL;
    view_bytes_free(&step->missed);
    if (!read_position(view, records, step))
        return ERR_CORRUPT;
    while (code == ERR_OK && in.left > 0)
        code = view_next_record(&in, &kind, &payload) ? take_record(view, kind, payload, step) : ERR_CORRUPT;
    /* VIEW_GLOBALS may have overwritten the zxid and stamp, so the position of the step is applied again. */
    if (code == ERR_OK && !read_position(view, records, step))
        code = ERR_CORRUPT;
    drop_lifted(view, step);
    return code;
}

uint64_t view_own_session(const struct state *view)
{
    return view->view_session;
}
