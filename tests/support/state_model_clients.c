/* The model of ZooKeeper clients. A table gives the permissions of the few ACLs that the workload uses. */
#include <string.h>

#include "tests/support/state_model_internal.h"
#include "tests/support/state_workload_internal.h"

/* --- who asks --- */

static unsigned ids_in(struct bytes list)
{
    unsigned ids = 0;
    for (unsigned i = 0; i < WORKLOAD_IDS; i++)
        if (list.len > 0 && memmem(list.at, list.len, workload_ids[i].at, workload_ids[i].len) != NULL)
            ids |= 1u << i;
    return ids;
}

void model_set_ids(struct model_session *session, struct bytes list)
{
    session->ids = ids_in(list);
}

int model_take_session(struct model *model, const struct op_take_session *op, struct result *result)
{
    struct model_session *session = &model->sessions[op->session];
    if (op->session >= model->next_session || !session->open)
        return ERR_NO_SESSION;
    if (session->ids == 0)
        return ERR_NOT_PERMITTED;
    session->ids = ids_in(op->ids);
    session->last_number += ((uint64_t)1 << 32) - session->last_number % ((uint64_t)1 << 32);
    result->id = op->session;
    return ERR_OK;
}

int model_add_id(struct model *model, const struct op_add_id *op)
{
    if (model->ids == 0)
        return ERR_NOT_PERMITTED;
    model->sessions[model->session].ids |= ids_in(op->ids);
    return ERR_OK;
}

/* --- what it may --- */

static const struct workload_acl *table_of(struct bytes acl)
{
    for (size_t i = 0; i < WORKLOAD_ACLS; i++)
        if (model_same(workload_acls[i].list, acl))
            return &workload_acls[i];
    return NULL;
}

static bool is_plain_client(const struct model *model)
{
    return model->ids != 0 && (model->ids & 1u << WORKLOAD_SUPER) == 0;
}

static bool others_reach(struct model *model, const struct model_node *name)
{
    for (uint64_t id = name->s.parent; id != 0;) {
        const struct model_node *above = model_by_id(model, id);
        if ((above->acl.len == 0 || (id == ROOT_ID && model->version >= 12)) && (above->s.mode & 1) == 0)
            return false;
        id = above->s.parent;
    }
    return true;
}

static unsigned perms_of_others(struct model *model, const struct model_node *node)
{
    bool reached = others_reach(model, node);
    for (size_t i = 0; i < model->tree.count && model->version >= 12; i++) {
        const struct model_node *link = &model->tree.nodes[i];
        reached |= link->s.id != GONE && link->target == node->s.id && others_reach(model, link);
    }
    return !reached ? 0 : ((node->s.mode & 4) != 0 ? 1u : 0u) | ((node->s.mode & 2) != 0 ? 14u : 0u);
}

static bool is_made_by_client(struct model *model, struct model_node *name)
{
    const struct model_node *node = model_znode(model, name);
    return (node->acl.len > 0 || node->s.any_kind) && name->name_id == node->s.id;
}

bool model_may_use(struct model *model, struct model_node *name)
{
    return model->version < 12 || !is_plain_client(model) || model_links(model, model_znode(model, name)->s.id) == 0 ||
           is_made_by_client(model, name) || others_reach(model, name);
}

int model_may_take(struct model *model, struct model_node *name)
{
    struct model_node *parent = model_by_id(model, name->s.parent);
    const bool by_mode = model->version >= 12 && is_plain_client(model) && !is_made_by_client(model, name);
    if (by_mode && ((parent->s.mode & 01003) != 3 || !others_reach(model, name)))
        return ERR_ACCESS;
    return model_may(model, parent, 8);
}

int model_may_take_all(struct model *model, struct model_node *node)
{
    int code = model_may_take(model, node);
    for (size_t i = 0; i < model->tree.count && code == ERR_OK && model->version >= 12; i++)
        if (model->tree.nodes[i].s.id != GONE && model->tree.nodes[i].target == node->s.id)
            code = model_may_take(model, &model->tree.nodes[i]);
    return code;
}

void model_inherit(struct model *model, struct model_node *name, const struct model_node *from,
                   const struct host_user *user)
{
    if (user->root == 0 || (user->uid != 0 && user->uid != name->s.uid))
        return;
    if (model->version < 12 || from->acl.len == 0 || name->target != 0 || name->s.kind != KIND_FILE ||
        name->acl.len > 0 || model_links(model, name->s.id) > 0)
        return;
    name->acl = from->acl;
    name->s.any_kind |= from->s.any_kind;
    if (name->s.ephemeral_owner != 0 || name->s.ttl_ms > 0)
        return;
    if (model->sessions[from->s.ephemeral_owner].ids != 0)
        name->s.ephemeral_owner = from->s.ephemeral_owner;
    name->s.ttl_ms = from->s.ttl_ms;
    name->s.ttl_from_ns = from->s.ttl_ms > 0 ? model->now_ns : 0;
}

int model_may(struct model *model, struct model_node *name, unsigned perm)
{
    unsigned perms = 0;
    const struct model_node *node = model_znode(model, name);
    if (!is_plain_client(model))
        return ERR_OK;
    for (unsigned i = 0; i < WORKLOAD_SUPER && node->acl.len > 0; i++)
        perms |= (model->ids & 1u << i) != 0 ? table_of(node->acl)->perms[i] : 0;
    if (node->acl.len == 0)
        perms = perms_of_others(model, node);
    return (perms & perm) != 0 ? ERR_OK : ERR_ACCESS;
}

bool model_permits(const struct model *model, const struct request *request)
{
    if (model->ids == 0)
        return true;
    for (size_t i = 0; request->kind == OP_MULTI && i < request->multi.count; i++)
        if (!model_permits(model, &request->multi.ops[i]))
            return false;
    static const uint8_t kinds[] = {OP_NOOP,  OP_CREATE, OP_DELETE,        OP_WRITE,   OP_SET_QUOTA,
                                    OP_CHECK, OP_MULTI,  OP_CLOSE_SESSION, OP_SET_ACL, OP_ADD_ID};
    return memchr(kinds, (int)request->kind, sizeof kinds) != NULL;
}

/* --- the kind --- */

static bool may_change(struct model *model, const struct model_node *node)
{
    const struct node_stat *s = &node->s;
    if (!model->reshapes || !s->any_kind)
        return false;
    if (s->kind == KIND_FILE)
        return model_links(model, s->id) == 0;
    return !node->had_children && !s->container && s->cversion == 0 && s->sequence == 0 && node->policy.len == 0 &&
           s->max_bytes == 0 && s->max_nodes == 0;
}

static void change_kind(struct model *model, struct model_node *node)
{
    bool directory = node->s.kind == KIND_FILE;
    if (node->s.unborn_of != 0)
        model_changed(model, node);
    if (node->s.unborn_of != 0 && model->version >= 14)
        model_listing_changed(model, node->s.parent);
    node->s.unborn_of = 0;
    node->s.kind = directory ? KIND_DIRECTORY : KIND_FILE;
    node->s.mode = directory ? (node->s.mode & 0666) | (node->s.mode & 0444) / 4 : node->s.mode & 0666;
    node->s.id = node->name_id = model->tree.next_id++;
    node->s.data_mtime_ns = node->s.mtime_ns;
    struct model_node *parent = model_by_id(model, node->s.parent);
    if (model->version >= 14)
        model_modified(model, parent, parent->s.pzxid);
    node->arrival = ++model->tree.arrivals;
}

int model_enter(struct model *model, struct model_node *parent)
{
    bool directory = parent->s.kind == KIND_DIRECTORY;
    if (!directory && !may_change(model, parent))
        return ERR_NOT_DIR;
    int code = model_may(model, parent, 4);
    if (code != ERR_OK || directory)
        return code;
    if (parent->s.ephemeral_owner != 0)
        return ERR_EPHEMERAL_PARENT;
    change_kind(model, parent);
    return ERR_OK;
}

void model_suit_data(struct model *model, struct model_node *node, size_t len)
{
    if (len > 0 && node->s.kind == KIND_DIRECTORY && may_change(model, node))
        change_kind(model, node);
}

/* --- operations --- */

int model_set_acl(struct model *model, const struct op_set_acl *op, struct result *result)
{
    int code;
    struct model_node *node = model_find_znode(model, op->at, &code);
    if (node == NULL || (code = model_may(model, node, 16)) != ERR_OK)
        return code;
    if (op->aversion != -1 && op->aversion != node->s.aversion)
        return ERR_BAD_VERSION;
    if (model->ids != 0 && op->acl.len == 0)
        return ERR_INVALID;
    model_changed(model, node);
    node->s.aversion++;
    node->acl = op->acl;
    if (model->ids != 0 && node->s.any_kind)
        node->s.mode = (node->s.mode & 07770) | (op->others & (node->s.kind == KIND_DIRECTORY ? 7 : 6));
    model_name_result(result, node, false);
    return ERR_OK;
}

static int replace(struct model *model, struct model_node *node, const struct op_restore *op, struct result *result)
{
    if (!node->s.any_kind && node->s.id != ROOT_ID)
        return ERR_EXISTS;
    if (op->cversion + op->sequence > 0 && node->s.kind == KIND_FILE && may_change(model, node))
        change_kind(model, node);
    if (op->cversion + op->sequence > 0 && node->s.kind == KIND_DIRECTORY && !node->s.container)
        node->had_children = true;
    struct edit edits[] = {{.kind = op->create.no_data ? EDIT_DROP : EDIT_TRUNCATE},
                           {.kind = EDIT_PUT, .data = op->create.data}};
    struct op_write write = {
        .at = {node->s.id, {"", 0}}, .version = -1, .edits = edits, .count = op->create.data.len > 0 ? 2 : 1};
    const bool was_open = acl_of_everybody(node->acl) & ACL_READ, is_open = acl_of_everybody(op->create.acl) & ACL_READ;
    const int code = model_write(model, &write, result);
    if (code == ERR_OK && model->version >= 17 && node->s.any_kind && was_open != is_open)
        node->s.mode = (node->s.mode & 07770) | (op->create.mode & (node->s.kind == KIND_DIRECTORY ? 7 : 6));
    return code;
}

static int make_anew(struct model *model, const struct op_restore *op, struct result *result)
{
    bool file = op->create.data.len > 0 && !op->create.lifetime.container && op->cversion + op->sequence == 0;
    int code = model_create(model, &op->create, file ? KIND_FILE : KIND_DIRECTORY, result);
    if (code != ERR_OK)
        return code;
    struct model_node *parent = model_by_id(model, model_by_id(model, result->id)->s.parent);
    parent->s.cversion -= parent->s.any_kind;
    return ERR_OK;
}

int model_restore(struct model *model, const struct op_restore *op, struct result *result)
{
    int code = ERR_NO_NODE;
    struct model_node *node = op->replace ? model_find_znode(model, op->create.at, &code) : NULL;
    model->reshapes = true;
    if (node != NULL)
        code = replace(model, node, op, result);
    else if (op->create.at.path.len > 0)
        code = make_anew(model, op, result);
    model->reshapes = model->ids != 0;
    if (code != ERR_OK)
        return code;
    node = model_by_id(model, result->id);
    node->acl = op->create.acl;
    node->s.version = op->version;
    node->s.aversion = op->aversion;
    node->s.btime_ns = op->btime_ns;
    node->s.mtime_ns = node->s.data_mtime_ns = op->data_mtime_ns;
    if (node->s.kind != KIND_DIRECTORY)
        return ERR_OK;
    node->s.cversion = op->cversion > node->s.cversion ? op->cversion : node->s.cversion;
    node->s.sequence = op->sequence > node->s.sequence ? op->sequence : node->s.sequence;
    node->had_children |= op->cversion + op->sequence > 0 && !node->s.container;
    return ERR_OK;
}
