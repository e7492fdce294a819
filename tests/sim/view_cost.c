/* The invariant Cost. It adds up the bytes that the entries, subscriptions and new links of a window may cost, and
 * compares the sum with the bytes received. The allowance is generous, because it only has to find records that are
 * sent repeatedly or without need. */
#include "replica/state/access/access.h"
#include "tests/sim/view_internal.h"

#include <inttypes.h>

enum {
    NAME_BYTES = 400,           /* a znode's record, or a change */
    WAY_BYTES = 4 * NAME_BYTES, /* the directories above a znode */
    LINK_BYTES = 16 * KIB,      /* the session with its results */
    SLACK_BYTES = 4 * KIB,
    LARGE_BYTES = 8 * MIB, /* A directory with so much is still beyond 4 MiB when a few files have left it. */
};

/* --- weights --- */

static bool is_below(const struct state *state, const struct node *node, const struct node *top)
{
    while (node && node != top)
        node = node_parent(state, node);
    return node;
}

/* A file counts once, at the oldest of its names below `top`. */
static uint64_t content_at(const struct state *state, const struct node *name, const struct node *top)
{
    struct node_stat stat;
    node_stat(name, &stat);
    const struct node *first = state_node(state, stat.id);
    while (first != name && !is_below(state, first, top))
        first = node_next_name(first);
    return first == name ? stat.size : 0;
}

/* A new worker has no tree yet, and asks for the content of the files that are open. */
static bool is_left_open(const struct view_check *view, uint64_t id)
{
    uint64_t ids[VIEW_ASKS];
    size_t count = state_zxid(mount_tree(view->mount)) == 0 ? view_held(view->mount->view, SUBSCRIBE_CONTENT, ids) : 0;
    while (count > 0 && ids[count - 1] != id)
        count--;
    return count > 0;
}

static bool has_content(const struct view_check *view, const struct node *name)
{
    const struct node *seen = state_entry(mount_tree(view->mount), node_own_id(node_znode(name)));
    return !view->mount->content_at_open || (seen && !data_is_absent(node_data(seen))) ||
           is_left_open(view, node_own_id(node_znode(name)));
}

/* In a large directory, only small files come with their content. So do files that the view already has, or may get by
 * another name. */
static uint64_t weight_below(const struct view_check *view, const struct node *directory, const struct node *top)
{
    uint64_t names = 0, content = 0, needed = 0;
    for (const struct node *child = node_first_child(directory); child; child = node_next_sibling(child)) {
        const uint64_t size = content_at(view->mirror, child, top);
        names += (node_is_hard_link(child) ? (uint64_t)WAY_BYTES : 0) + NAME_BYTES + weight_below(view, child, top);
        content += size;
        needed += size <= LIMIT_BLOCK_BYTES || node_next_name(node_znode(child)) || has_content(view, child) ? size : 0;
    }
    return names + (view->mount->keep || content < LARGE_BYTES ? content : needed);
}

static uint64_t weight_alone(const struct node *node)
{
    return WAY_BYTES + (node ? data_size(node_data(node)) : 0);
}

static uint64_t weight_with_all(const struct view_check *view, const struct node *node)
{
    return weight_alone(node) + (node ? weight_below(view, node, node) : 0);
}

/* --- the allowance --- */

static bool is_first_of_znode(const struct changes *changes, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (changes->list[i].id == changes->list[index].id && changes->list[i].kind == changes->list[index].kind)
            return false;
    return true;
}

/* Returns whether the change can reveal a whole subtree to a mount that did not have it. */
static bool may_reveal(const struct view_check *view, const struct change *change)
{
    return change->kind == CHANGE_CREATE || change->kind == CHANGE_RENAME ||
           (change->kind == CHANGE_DELETE && change->linked) ||
           (change->kind == CHANGE_ATTR && view->mount->key_name == KEY_USER);
}

/* A mount that writes to a file has it open, and is sent all content that it lacks. */
static bool is_small_write(const struct view_check *view, const struct entry *entry)
{
    struct session_info info;
    const bool own = state_session(view->mirror, entry->session, &info) && info.pid == view->mount->process.end + 1;
    return entry->request.kind == OP_WRITE && entry->request.write.count == 1 &&
           !(own && (view->dropped || view->cluster->had_large_directory));
}

static void allow_new_link(struct view_check *view)
{
    view->now.asked += LINK_BYTES + weight_with_all(view, state_node(view->mirror, ROOT_ID));
    view->now.listings++;
}

/* Returns whether the change may alter the key's rights themselves. The mount then attaches again. */
static bool moves_border(const struct view_check *view, const struct change *change)
{
    const struct node *node = state_node(view->mirror, change->id);
    struct principal_info info;
    uint32_t index = 0;
    if (!view->limited || change->node_kind != KIND_DIRECTORY || !state_principal(view->mirror, view->principal, &info))
        return false;
    if (change->kind == CHANGE_ATTR || change->kind == CHANGE_RENAME)
        return info.fixed ||
               (change->kind == CHANGE_RENAME && node && principal_next_grant(view->mirror, info.id, node, &index));
    for (; change->kind == CHANGE_DELETE && index < info.grant_count; index++)
        if (info.grants[index].id == change->id)
            return true;
    return false;
}

void cost_applied(struct view_check *view, const struct entry *entry)
{
    struct allowance *now = &view->now;
    now->light += NAME_BYTES;
    now->heavy += NAME_BYTES;
    if (entry->zxid == view->granted_zxid && view->mount->key_name != KEY_OF_MOUNT)
        allow_new_link(view);
    for (size_t i = 0; i < view->changes.count; i++) {
        const struct change *change = &view->changes.list[i];
        const struct node *node = change->name_id ? state_node(view->mirror, change->id) : NULL;
        const bool reveals = may_reveal(view, change), written = change->kind == CHANGE_DATA;
        const uint64_t whole = !is_first_of_znode(&view->changes, i) ? WAY_BYTES
                               : reveals                             ? weight_with_all(view, node)
                                                                     : weight_alone(node);
        if (moves_border(view, change))
            allow_new_link(view);
        now->heavy += whole;
        now->light += reveals || (written && !is_small_write(view, entry)) ? whole
                      : written                                            ? WAY_BYTES + 2 * LIMIT_BLOCK_BYTES
                                                                           : WAY_BYTES;
        now->listings += reveals && change->node_kind == KIND_DIRECTORY && change->kind != CHANGE_CREATE &&
                         (view->mount->keep || view->limited);
    }
}

/* A listing looks ahead into the directories below. */
void cost_asked(struct view_check *view, enum subscription_kind kind, uint64_t id)
{
    const struct node *node = state_node(view->mirror, id);
    view->now.asked += kind == SUBSCRIBE_NAMES ? weight_with_all(view, node) : weight_alone(node);
    view->now.listings++;
}

/* A new link may cost as much as the whole view, unless the replica itself ended the previous link. In that case the
 * cost counts towards the entry that caused the end, provided that the next replica has applied that entry. */
void cost_receives(struct view_check *view, const struct message *message)
{
    if (message->kind == MESSAGE_RECORDS) {
        view->received += message->chunk.len;
        view->latest = message->chunk.len + (view->latest_us == view->cluster->now_us ? view->latest : 0);
        view->latest_us = view->cluster->now_us;
    }
    if (message->kind == MESSAGE_REFUSED && message->refused.code == ERR_UNREACHABLE)
        view->sent_away_zxid = check_committed(view->cluster);
    if (message->kind != MESSAGE_ATTACHED)
        return;
    if (view->sent_away_zxid == 0 || message->attached.commit < view->sent_away_zxid)
        allow_new_link(view);
    view->reloaded |= view->sent_away_zxid != 0;
    view->sent_away_zxid = 0;
}

static uint64_t allowed_bytes(const struct allowance *allowance, uint64_t listings)
{
    return allowance->asked + (listings > 0 ? (1 + listings) * allowance->heavy : allowance->light);
}

/* A listing that began in one window may end in the next. Records that arrived together with the answer may come after
 * it in the stream, so an excess of that size counts towards the next window. */
void cost_settle(struct view_check *view)
{
    const uint64_t listings = view->now.listings + view->before.listings;
    const uint64_t allowed = SLACK_BYTES + allowed_bytes(&view->now, listings) +
                             (view->before.listings > 0 ? allowed_bytes(&view->before, listings) : 0);
    const uint64_t excess = view->received > 2 * allowed ? view->received - 2 * allowed : 0;
    if (excess > view->latest)
        violated(view->cluster, "Cost",
                 "mount %u at %" PRIx64 " was sent %" PRIu64 " bytes for changes and asks of %" PRIu64 "%s",
                 view->mount->index, view->mount->position, view->received, allowed,
                 view->reloaded ? ", after its replica made it attach again" : "");
    view->before = view->now;
    view->now = (struct allowance){0};
    view->received = excess;
    view->reloaded = false;
}
