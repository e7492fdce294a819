#include "replica/zk/answer.h"

#include <string.h>

#include "replica/state/access/access.h"
#include "replica/state/base/path.h"
#include "replica/state/principal.h"
#include "replica/zk/builtin.h"
#include "replica/zk/convert/convert_acl.h"
#include "replica/zk/convert/short_name.h"
#include "replica/zk/quota.h"
#include "replica/zk/watch/visibility.h"

enum { ESTIMATED_NAME_BYTES = 64 };

/* --- reads --- */

static void fill_data(const struct node *node, const struct node_stat *stat, struct output *scratch,
                      struct zk_reply *reply)
{
    struct jute_writer writer;
    do {
        writer = output_begin(scratch);
        writer.len = (size_t)stat->size;
    } while (!output_end(scratch, &writer));
    data_read(node_data(node), 0, scratch->at, (size_t)stat->size);
    reply->data = (struct jute_bytes){scratch->at, stat->no_data ? -1 : (int32_t)stat->size};
}

void answer_add_text(struct output *scratch, struct jute_list *list, struct jute_bytes text)
{
    struct jute_writer writer;
    do {
        writer = output_begin(scratch);
        jute_write_bytes(&writer, text);
    } while (!output_end(scratch, &writer));
    *list = (struct jute_list){list->count + 1, scratch->at, scratch->len};
}

/* Uncommitted files are not listed. The root also lists "zookeeper", as it does in ZooKeeper. The list ends early only
 * if reply_fields will refuse its size. */
static void fill_children(const struct node *node, const struct node_stat *stat, struct output *scratch,
                          struct zk_reply *reply)
{
    const bool is_root = stat->id == ROOT_ID;
    char shown[SHOWN_NAME_BYTES];
    for (const struct node *child = node_first_child(node); child && scratch->len <= LIMIT_CLIENT_LISTING_BYTES;
         child = node_next_sibling(child)) {
        struct node_stat its = {0};
        const struct bytes name = node_name(child);
        if (stat->unborn_children > 0)
            node_stat(child, &its);
        if (its.unborn_of == 0 && !(is_root && bytes_are(name, BUILTIN_NAME)))
            answer_add_text(scratch, &reply->texts, convert_bytes(convert_node_name(child, shown)));
    }
    /* "zookeeper" comes last, because some clients assume that the first child was created by a user. */
    if (is_root)
        answer_add_text(scratch, &reply->texts, (struct jute_bytes){BUILTIN_NAME, sizeof BUILTIN_NAME - 1});
}

/* For a znode without an ACL list, the list is derived from the mode bits for "others". */
static void fill_acl(const struct asking *asking, const struct node *node, const struct node_stat *stat,
                     struct output *scratch, struct zk_reply *reply)
{
    const bool hide = !viewer_may(asking->state, &asking->viewer, node, ACL_ADMIN);
    const unsigned others =
        (stat->mode & 04 ? ACL_READ : 0) | (stat->mode & 02 ? ACL_WRITE | ACL_CREATE | ACL_DELETE : 0);
    uint8_t made[LIMIT_ACL_BYTES];
    struct bytes acl = node_acl(node);
    struct jute_writer writer;
    if (acl.len == 0) {
        acl.at = made;
        acl_add(made, &acl.len, others, (struct bytes){"world", 5}, (struct bytes){"anyone", 6});
    }
    do {
        writer = output_begin(scratch);
        reply->acl.count = convert_write_acl(&writer, acl, hide);
    } while (!output_end(scratch, &writer));
    reply->acl.at = scratch->at;
    reply->acl.len = scratch->len;
}

/* A stored znode that a client may read. */
struct found {
    const struct node *node; /* NULL after an error, and for a synthetic znode, whose reply is complete */
    struct node_stat stat;
};

/* Finds the znode of a read and fills in its stat. The client needs at least one of `perms`. */
static enum zk_error begin_read(const struct asking *asking, const struct zk_request *request, unsigned perms,
                                struct output *scratch, struct zk_reply *reply, struct found *found)
{
    found->node = NULL;
    if (quota_answers(request) && convert_path_is_valid(request->path, false))
        return quota_read(asking, request, scratch, reply);
    if (builtin_has(request->path))
        return builtin_read(asking, request, scratch, reply);
    const struct node *node = convert_find(asking->state, request->path);
    if (!node)
        return may_see_missing(asking->state, &asking->viewer, request->path) ? ZK_NONODE : ZK_NOAUTH;
    if (!viewer_may(asking->state, &asking->viewer, node, perms))
        return ZK_NOAUTH;
    found->node = node;
    node_stat(node, &found->stat);
    *reply = (struct zk_reply){.op = request->op};
    convert_stat(&found->stat, &reply->stat);
    reply->stat.children -=
        found->stat.id == ROOT_ID && node_child(asking->state, node, BUILTIN_NAME, sizeof BUILTIN_NAME - 1);
    scratch->len = 0;
    return ZK_OK;
}

enum zk_error answer_stat(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                          struct zk_reply *reply)
{
    struct found found;
    return begin_read(asking, request, ACL_READ, scratch, reply, &found);
}

enum zk_error answer_data(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                          struct zk_reply *reply)
{
    struct found found;
    const enum zk_error error = begin_read(asking, request, ACL_READ, scratch, reply, &found);
    if (found.node)
        fill_data(found.node, &found.stat, scratch, reply);
    return error;
}

enum zk_error answer_acl(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                         struct zk_reply *reply)
{
    struct found found;
    const enum zk_error error = begin_read(asking, request, ACL_READ | ACL_ADMIN, scratch, reply, &found);
    if (found.node)
        fill_acl(asking, found.node, &found.stat, scratch, reply);
    return error;
}

enum zk_error answer_children(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                              struct zk_reply *reply)
{
    struct found found;
    const enum zk_error error = begin_read(asking, request, ACL_READ, scratch, reply, &found);
    if (found.node)
        fill_children(found.node, &found.stat, scratch, reply);
    return error;
}

enum zk_error answer_descendants(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                                 struct zk_reply *reply)
{
    struct found found;
    const enum zk_error error = begin_read(asking, request, ACL_READ, scratch, reply, &found);
    if (found.node && found.stat.kind == KIND_DIRECTORY)
        reply->number = (int32_t)found.stat.subtree_nodes - 1 + (found.stat.id == ROOT_ID ? BUILTIN_ZNODES : 0);
    return error;
}

static uint64_t estimate_znode(const struct state *state, const struct zk_request *request)
{
    const bool lists = request->op == ZK_OP_GET_CHILDREN || request->op == ZK_OP_GET_CHILDREN2;
    const struct node *node = lists || request->op == ZK_OP_GET_DATA ? convert_find(state, request->path) : NULL;
    struct node_stat stat = {0};
    if (node)
        node_stat(node, &stat);
    return ESTIMATED_NAME_BYTES + (lists ? (uint64_t)stat.children * ESTIMATED_NAME_BYTES : stat.size);
}

uint64_t answer_estimate(const struct state *state, uint64_t session, const struct zk_request *request,
                         struct jute_reader body)
{
    struct session_info info = {0};
    struct zk_request one;
    uint64_t bytes = 0;
    if (request->op == ZK_OP_GET_EPHEMERALS && state_session(state, session, &info))
        return (uint64_t)info.ephemerals * ESTIMATED_NAME_BYTES;
    if (request->op != ZK_OP_MULTI_READ)
        return estimate_znode(state, request);
    while (bytes <= LIMIT_PORT_SMALL_BYTES && jute_next_op(&body, request->op, &one))
        bytes += estimate_znode(state, &one);
    return bytes;
}

/* --- the client itself --- */

struct ephemerals {
    const struct state *state;
    uint64_t principal;
    struct bytes prefix;
    struct output *scratch;
    struct zk_reply *reply;
};

/* An ephemeral that has left the principal's grants is not listed, because its path would show names there. */
static bool add_ephemeral(void *arg, uint64_t id)
{
    const struct ephemerals *ephemerals = arg;
    const struct bytes prefix = ephemerals->prefix;
    char room[LIMIT_CLIENT_PATH_BYTES];
    struct bytes path;
    const struct state *state = ephemerals->state;
    const struct node *name = principal_first_name(state, ephemerals->principal, state_node(state, id));
    if (name && convert_path_of(state, name, room, &path) && path.len >= prefix.len &&
        (prefix.len == 0 || memcmp(path.at, prefix.at, prefix.len) == 0))
        answer_add_text(ephemerals->scratch, &ephemerals->reply->texts, convert_bytes(path));
    return true;
}

void answer_ephemerals(const struct asking *asking, const struct zk_request *request, struct output *scratch,
                       struct zk_reply *reply)
{
    struct session_info info = {0};
    state_session(asking->state, asking->viewer.session, &info);
    struct ephemerals ephemerals = {asking->state, info.principal, convert_jute(request->path), scratch, reply};
    scratch->len = 0;
    *reply = (struct zk_reply){.op = request->op};
    state_each_ephemeral(asking->state, asking->viewer.session, add_ephemeral, &ephemerals);
}

void answer_identity(const struct asking *asking, struct output *scratch, struct zk_reply *reply)
{
    const struct bytes all = asking->viewer.ids;
    struct jute_writer writer;
    scratch->len = 0;
    *reply = (struct zk_reply){.op = ZK_OP_WHO_AM_I};
    do {
        struct bytes ids = all;
        writer = output_begin(scratch);
        reply->ids.count = 0;
        for (struct bytes id; ids_next(&ids, &id); reply->ids.count++) {
            struct zk_id who = convert_id(id);
            const char *colon = who.id.len > 0 ? memchr(who.id.at, ':', (size_t)who.id.len) : NULL;
            if (colon && who.scheme.len == 6 && memcmp(who.scheme.at, "digest", 6) == 0)
                who.id.len = (int32_t)(colon - (const char *)who.id.at);
            jute_write_id(&writer, &who);
        }
    } while (!output_end(scratch, &writer));
    reply->ids.at = scratch->at;
    reply->ids.len = scratch->len;
}

/* --- writes --- */

/* Appends the number that the state has given to a sequential znode. */
static void fill_path(const struct zk_request *request, const char *name, struct output *scratch,
                      struct zk_reply *reply)
{
    struct bytes above, asked;
    path_split(convert_jute(request->path), &above, &asked);
    const struct bytes number = short_name_number(asked, bytes_of_text(name));
    scratch->len = 0;
    output_add(scratch, request->path.at, (size_t)request->path.len);
    output_add(scratch, number.at, number.len);
    reply->path = (struct jute_bytes){scratch->at, (int32_t)scratch->len};
}

void answer_change(const struct zk_request *request, const struct op_outcome *outcome, struct output *scratch,
                   struct zk_reply *reply)
{
    *reply = (struct zk_reply){.op = request->op};
    convert_stat(&outcome->stat, &reply->stat);
    if (*outcome->name)
        fill_path(request, outcome->name, scratch, reply);
    else
        reply->path = request->path; /* Nothing was created, as for a synthetic znode (quota.h). */
}
