#include <string.h>

#include "proto/base/number.h"
#include "replica/state/apply/apply_internal.h"
#include "replica/state/apply/inherit.h"
#include "replica/state/apply/long_name.h"

/* Puts the counter's ten digits into the name. False at the counter's end. */
static bool number_name(struct place *place, struct bytes last, size_t at)
{
    if (place->sequence > LIMIT_SEQUENCE)
        return false;
    memcpy(place->name, last.at, at);
    uint64_t rest = place->sequence;
    for (size_t digit = SEQUENCE_DIGITS; digit-- > 0; rest /= 10)
        place->name[at + digit] = (char)('0' + rest % 10);
    memcpy(place->name + at + SEQUENCE_DIGITS, (const char *)last.at + at, last.len - at);
    place->name_len = last.len + SEQUENCE_DIGITS;
    place->sequence++;
    return true;
}

static struct bytes place_name(const struct place *place)
{
    return (struct bytes){place->name, place->name_len};
}

/* Returns the digits that number_name has put into the name, or no bytes if the name is not sequential. */
static struct bytes number_in(const struct place *place, const struct lifetime *lifetime)
{
    return lifetime->sequential ? (struct bytes){place->name + lifetime->sequence_at, SEQUENCE_DIGITS}
                                : bytes_of_text("");
}

/* ZooKeeper numbers a sequential name by the count of all children that were ever created. */
static bool counts_all_children(const struct apply *apply)
{
    return apply->client != NULL && apply->state->version >= STATE_VERSION_CLIENT_SEQUENCE;
}

/* cversion counts creations and deletions. The root of an imported tree is one short, as ZooKeeper's own is. */
static uint32_t children_created(const struct directory *parent)
{
    return (parent->attr.cversion + parent->children + 1) / 2;
}

/* The counter can be ahead of children_created, for example after an import that left out ephemerals. A client's plain
 * child must then advance the counter itself. */
static void count_plain_child(const struct apply *apply, struct place *place)
{
    const struct directory *parent = node_directory(place->parent);
    if (place->sequential || !counts_all_children(apply) || parent->attr.sequence <= children_created(parent))
        return;
    place->sequential = true;
    place->sequence = number_min(parent->attr.sequence, LIMIT_SEQUENCE) + 1;
}

/* The next number whose name is free: a name that someone made by hand would else block the counter for good. Each
 * such name is passed once, as the counter then is beyond it. */
static int find_number(const struct apply *apply, struct bytes last, size_t at, struct place *place)
{
    place->sequential = true;
    const struct directory *parent = node_directory(place->parent);
    place->sequence = number_max(parent->attr.sequence, counts_all_children(apply) ? children_created(parent) : 0);
    do {
        if (!number_name(place, last, at))
            return ERR_SEQUENCE_END;
    } while (tree_child(apply->state, place->parent, place_name(place)) != NULL);
    place->existing = NULL;
    return ERR_OK;
}

/* The directory that a new name goes to. A client's file becomes one, if it may. */
static int find_parent(struct apply *apply, struct where at, struct node **parent)
{
    int code;
    *parent = apply_find(apply, at, &code);
    if (*parent == NULL)
        return code;
    bool directory = node_is_directory(*parent);
    if (!directory && !apply_may_reshape(apply, *parent))
        return ERR_NOT_DIR;
    code = apply_may(apply, *parent, ACL_CREATE);
    if (code != ERR_OK || directory)
        return code;
    if ((*parent)->more != NULL && (*parent)->more->attr.ephemeral_owner != 0)
        return ERR_EPHEMERAL_PARENT;
    *parent = apply_reshape(apply, *parent);
    return *parent == NULL ? ERR_NO_SPACE : ERR_OK;
}

int apply_find_place(struct apply *apply, struct where at, const struct lifetime *lifetime, struct place *place)
{
    struct bytes before, last;
    path_split(at.path, &before, &last);
    memset(place, 0, sizeof *place);
    int code = find_parent(apply, (struct where){at.id, before}, &place->parent);
    if (code != ERR_OK)
        return code;
    if (lifetime->sequential)
        return find_number(apply, last, lifetime->sequence_at, place);
    memcpy(place->name, last.at, last.len);
    place->name_len = last.len;
    place->existing = tree_child(apply->state, place->parent, last);
    return ERR_OK;
}

void apply_take_place(struct apply *apply, struct node *node, const struct place *place)
{
    int64_t bytes, nodes;
    tree_weight(node, &bytes, &nodes);
    apply_children_changed(apply, place->parent);
    struct directory_attr *parent = &node_directory(place->parent)->attr;
    parent->had_children = true;
    if (place->sequential)
        parent->sequence = place->sequence;
    tree_place(apply->state, node, place->parent, place_name(place));
    tree_account(apply->state, place->parent, bytes, nodes);
}

/* open(O_CREAT) of a name that exists: nothing changes, but an unborn file goes over to who opens it now. */
static int open_existing(struct apply *apply, struct node *name)
{
    struct node *node = node_target(name);
    if (node_is_directory(node))
        return ERR_IS_DIR;
    if (node->attr.kind != KIND_FILE)
        return ERR_EXISTS;
    uint64_t session = apply->entry->session;
    if (node->more != NULL && node->more->attr.unborn_of != 0 && node->more->attr.unborn_of != session &&
        session != 0) {
        apply_changed(apply, node);
        lifetime_unindex(apply->state, node);
        node->more->attr.unborn_of = session;
        lifetime_index(apply->state, node);
    }
    apply_result_name(apply, name);
    return ERR_OK;
}

static int may_create(struct apply *apply, const struct op_create *op, const struct place *place)
{
    const struct node *parent = place->parent;
    if (parent->more->attr.ephemeral_owner != 0)
        return ERR_EPHEMERAL_PARENT;
    if ((op->unborn || op->lifetime.ephemeral) && apply->entry->session == 0)
        return ERR_NO_SESSION;
    if (ancestry_depth(apply->state, parent) + 1 > LIMIT_DEPTH)
        return ERR_NAME_TOO_LONG;
    if (apply->state->next_id > LIMIT_NODE_ID)
        return ERR_NO_SPACE;
    if (!state_file_fits(apply->state, 0, op->data.len))
        return ERR_TOO_BIG;
    return quota_check(apply->state, parent, NULL, (int64_t)op->data.len, 1);
}

static struct node *make(struct apply *apply, const struct op_create *op, enum node_kind kind)
{
    struct node *node = node_new(apply->state->next_id++, kind);
    struct node_attr *attr = &node->attr;
    attr->mode = (op->any_kind && kind == KIND_FILE ? op->mode & 0666 : op->mode) & 07777;
    attr->flags = ((op->any_kind ? NODE_ANY_KIND : 0) | (op->no_data ? NODE_NO_DATA : 0)) & NODE_FLAGS;
    attr->uid = op->uid;
    attr->gid = op->gid;
    attr->czxid = attr->mzxid = attr->change_zxid = apply->state->zxid;
    attr->btime_ns = attr->mtime_ns = attr->ctime_ns = apply->now_ns;
    if (op->data.len > 0)
        attr->data = apply_new_data(apply, op->data);
    if (kind == KIND_DIRECTORY) {
        struct directory *directory = node_directory(node);
        directory->attr.pzxid = apply->state->zxid;
        directory->attr.data_mtime_ns = apply->now_ns;
        directory->subtree_bytes = op->data.len;
    }
    if (op->unborn)
        node_need_more(node)->attr.unborn_of = apply->entry->session;
    return node;
}

int apply_create(struct apply *apply, const struct op_create *op)
{
    bool file = op->any_kind && !op->lifetime.container && (op->data.len > 0 || op->lifetime.ephemeral);
    return apply_create_as(apply, op, file ? KIND_FILE : op->kind);
}

int apply_create_as(struct apply *apply, const struct op_create *op, enum node_kind kind)
{
    struct place place;
    int code = apply_find_place(apply, op->at, &op->lifetime, &place);
    if (code != ERR_OK)
        return code;
    if (place.existing != NULL)
        return op->open_existing ? open_existing(apply, place.existing) : ERR_EXISTS;
    code = may_create(apply, op, &place);
    if (code != ERR_OK)
        return code;
    struct node *node = make(apply, op, kind);
    long_name_store(node, op->long_name, number_in(&place, &op->lifetime));
    access_set(node, op->acl, place.parent);
    if (apply->actor.limits != NULL)
        grant_own(apply->actor.limits, node, place.parent);
    tree_add(apply->state, node);
    lifetime_index(apply->state, node);
    apply_lifetime(apply, node, &op->lifetime);
    count_plain_child(apply, &place);
    apply_take_place(apply, node, &place);
    const struct inheritance inheritance =
        inheritance_of(apply, inherit_find_backup(apply, place.parent, op->backup_id));
    inherit(apply, node, &inheritance);
    changes_add(apply->changes, CHANGE_CREATE, node);
    apply_result_name(apply, node);
    return ERR_OK;
}
