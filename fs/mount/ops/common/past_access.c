#include "fs/mount/ops/common/past_access.h"

#include "fs/mount/ops/common/access.h"
#include "fs/mount/ops/common/rules.h"
#include "replica/state/base/acl.h"
#include "replica/state/base/path.h"

/* The state of the permission check for one call. */
struct check {
    fuse_req_t req;
    const struct past_look *look;
    int mask;
    bool judges_key; /* The mount's key lacks full access. */
    bool uses_view;
    struct node_stat then;
};

static bool key_is_limited(fuse_req_t req)
{
    struct client_info info;
    mount_info(mount_of(req), &info);
    return info.judged;
}

bool past_access_is_needed(fuse_req_t req)
{
    return fuse_req_ctx(req)->uid != 0 || key_is_limited(req);
}

static int check_way_of_then(fuse_req_t req, struct bytes way)
{
    for (struct query_item item; query_next_item(&way, &item);) {
        const struct node_stat stat = {
            .kind = KIND_DIRECTORY, .mode = item.way.mode, .uid = item.way.uid, .gid = item.way.gid};
        if (access_allowed(req, &stat, X_OK) != ERR_OK)
            return ERR_ACCESS;
    }
    return ERR_OK;
}

/* Returns whether the view may stand for the present. A view that is older than the past would show its modes before
 * that moment, and a mount that promises fresh reads checks no read against a view that may lag. */
static bool view_is_present(struct mount *mount, uint64_t past_zxid)
{
    struct client_info info;
    mount_info(mount, &info);
    const uint64_t zxid = state_zxid(client_lock(mount->client));
    client_unlock(mount->client);
    return !mount->linearizable && !mount->close_to_open && info.state == CLIENT_CONNECTED && !info.is_stale &&
           zxid >= past_zxid;
}

/* Returns whether the view shows that the key may read a znode. The view of a limited key has no true modes for other
 * znodes, and may have a file under a name that the key does not reach. */
static bool view_grants(const struct check *check, const struct node_stat *stat)
{
    if (!check->judges_key)
        return true;
    const bool has_one_name = stat->kind == KIND_DIRECTORY || stat->names <= 1;
    return has_one_name && !stat->withheld && mount_grants(mount_of(check->req), stat->id, ACL_READ) == ANSWER_YES;
}

/* Returns whether the view tells what is at a place. If so, *code is ERR_OK with the znode's stat, or ERR_NO_NODE. A
 * directory whose names the view lacks is fetched for the following calls. */
static bool stat_in_view(const struct check *check, struct where at, struct node_stat *stat, int *code)
{
    struct client *client = mount_of(check->req)->client;
    const struct state *state = client_lock(client);
    const struct node *node = state_node(state, at.id);
    const bool is_known = node;
    for (struct bytes name; node;) {
        node_stat(node, stat);
        if (!path_next(&at.path, &name))
            break;
        node = stat->kind == KIND_DIRECTORY ? node_child(state, node, name.at, name.len) : NULL;
    }
    *code = node ? ERR_OK : ERR_NO_NODE;
    client_unlock(client);
    if (!is_known || !view_grants(check, stat))
        return false;
    const bool lacks_names = *code != ERR_OK && stat->partial;
    if (lacks_names)
        client_subscribe_ahead(client, SUBSCRIBE_NAMES, stat->id);
    return !lacks_names;
}

/* Gets a znode's current stat. Returns ERR_OK, ERR_NO_NODE, ERR_ACCESS if the key may not see it, or the error of the
 * query. */
static int stat_now(const struct check *check, struct where at, struct node_stat *stat)
{
    struct query_item item = {0};
    int code;
    if (check->uses_view && stat_in_view(check, at, stat, &code))
        return code;
    code = pasts_ask(check->look->pasts, &(struct query){.kind = QUERY_NODES, .at = at, .detail = TELL_STAT}, &item);
    *stat = item.node.stat;
    return code == ERR_NOT_DIR ? ERR_NO_NODE : code;
}

/* Checks the current permissions of a znode itself, for the caller and for the key. */
static int check_living(const struct check *check, const struct node_stat *stat)
{
    struct query_item item;
    int code = access_allowed(check->req, stat, check->mask);
    if (code != ERR_OK || !check->judges_key || (check->uses_view && view_grants(check, stat)))
        return code;
    code = pasts_ask(check->look->pasts, &(struct query){.kind = QUERY_ACCESS, .at = {.id = stat->id}}, &item);
    return code == ERR_OK && !item.access.may.read ? ERR_ACCESS : code;
}

/* Checks that the caller can search a current directory and those above it. The directories above a grant are
 * searchable on a mount, and those above its root do not count. If a directory has just been removed, access is
 * refused. */
static int check_way_of_now(const struct check *check, uint64_t directory)
{
    struct node_stat stat;
    for (uint32_t depth = 0; directory != 0 && depth <= LIMIT_DEPTH; depth++) {
        const int code = stat_now(check, (struct where){.id = directory}, &stat);
        if (code != ERR_OK)
            return code == ERR_ACCESS ? ERR_OK : code == ERR_NO_NODE ? ERR_ACCESS : code;
        if (access_allowed(check->req, &stat, X_OK) != ERR_OK)
            return ERR_ACCESS;
        directory = directory == mount_of(check->req)->root ? 0 : stat.parent;
    }
    return directory == 0 ? ERR_OK : ERR_ACCESS;
}

/* Checks the znode that is now at the path of a past name. *is_same says whether that is still the same znode. The
 * lookups have already checked the directories above the name. With hard links, however, the inode does not show which
 * name was used. */
static int check_successor(const struct check *check, uint32_t at, bool *is_same)
{
    char room[LIMIT_PATH_BYTES];
    struct where place = {.id = check->look->directory};
    struct node_stat stat;
    *is_same = false;
    if (!past_tree_path(check->look->tree, at, room, &place.path))
        return ERR_OK;
    int code = stat_now(check, place, &stat);
    if (code != ERR_OK || stat.kind != check->then.kind)
        return code == ERR_NO_NODE ? ERR_OK : code;
    *is_same = stat.id == check->then.id;
    code = check_living(check, &stat);
    return code == ERR_OK && *is_same && check->then.names > 1 ? check_way_of_now(check, stat.parent) : code;
}

/* Checks the past znode at its current place (its oldest name), unless it has been removed. */
static int check_moved(const struct check *check)
{
    struct node_stat stat;
    int code = stat_now(check, (struct where){.id = check->then.id}, &stat);
    if (code != ERR_OK)
        return code == ERR_NO_NODE ? ERR_OK : code;
    code = check_living(check, &stat);
    return code == ERR_OK ? check_way_of_now(check, stat.parent) : code;
}

/* Checks the current permissions. It is enough if one of a file's names still leads the caller to it. */
static int check_now(const struct check *check, uint32_t first)
{
    int refusal = ERR_OK;
    uint32_t at = first;
    do {
        bool is_same;
        const int code = check_successor(check, at, &is_same);
        if ((code == ERR_OK && is_same) || (code != ERR_OK && code != ERR_ACCESS))
            return code;
        refusal = code != ERR_OK ? code : refusal;
        at = past_tree_next_name(check->look->tree, at);
    } while (at != 0);
    return refusal != ERR_OK ? refusal : check_moved(check);
}

int past_access_check(const struct past_call *call, const struct past_look *look)
{
    struct query_item item;
    const uint32_t at = past_at(call->ino);
    const int code = check_way_of_then(call->req, look->way);
    if (code != ERR_OK || call->needs == 0 || !look->tree || at >= past_tree_names(look->tree))
        return code;
    past_tree_get(look->tree, at, &item);
    const struct check check = {.req = call->req,
                                .look = look,
                                .mask = call->needs,
                                .judges_key = key_is_limited(call->req),
                                .uses_view = view_is_present(mount_of(call->req), look->zxid),
                                .then = item.node.stat};
    return check_now(&check, at);
}
