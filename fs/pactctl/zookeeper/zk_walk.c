#include "fs/pactctl/zookeeper/zk_walk.h"

#include <sys/stat.h>

#include "proto/base/memory.h"
#include "replica/zk/convert/convert.h"
#include "replica/zk/convert/convert_acl.h"

struct zk_walker {
    const struct state *state;
    void (*visit)(void *arg, const struct zk_visit *visit);
    void *arg;
    char path[LIMIT_CLIENT_PATH_BYTES + 1 + LIMIT_LONG_NAME_BYTES + 1], name[SHOWN_NAME_BYTES];
    uint8_t acl[LIMIT_ACL_BYTES];
};

/* What the directories above a znode mean for clients (replica/state/access/access.h). */
struct ancestors {
    bool are_closed;  /* A mode keeps others out. */
    struct bytes acl; /* the nearest ACL below the root; empty if there is none */
};

static struct bytes acl_for_mode(struct zk_walker *walker, uint32_t mode, struct ancestors above)
{
    size_t len = 0;
    const bool reads = !above.are_closed && (mode & S_IROTH), writes = !above.are_closed && (mode & S_IWOTH);
    const bool all_read = reads && (above.acl.len == 0 || (acl_of_everybody(above.acl) & ACL_READ));
    acl_add(walker->acl, &len, (all_read ? ACL_READ : 0u) | (writes ? ACL_WRITE | ACL_CREATE | ACL_DELETE : 0u),
            bytes_of_text("world"), bytes_of_text("anyone"));
    for (struct acl_item item; reads && !all_read && acl_next(&above.acl, &item);) {
        const struct zk_id reader = convert_id(item.id);
        if (item.perms & ACL_READ)
            acl_add(walker->acl, &len, ACL_READ, convert_jute(reader.scheme), convert_jute(reader.id));
    }
    return (struct bytes){walker->acl, len};
}

/* Returns the length of the child's path, or 0 if clients cannot name the child. An escaped name can be hidden by a
 * sibling that has that very name. */
static size_t enter_child(struct zk_walker *walker, size_t len, const struct node *child)
{
    const struct bytes name = convert_node_name(child, walker->name), path = {walker->path, len + 1 + name.len};
    walker->path[len] = '/';
    *(char *)mempcpy(walker->path + len + 1, name.at, name.len) = '\0';
    if (!convert_path_fits(path))
        return 0;
    const bool may_be_hidden = memchr(name.at, '%', name.len) != NULL;
    return may_be_hidden && convert_find(walker->state, convert_bytes(path)) != child ? 0 : path.len;
}

static void walk_subtree(struct zk_walker *walker, const struct node *node, size_t len, struct ancestors above)
{
    struct zk_visit visit = {.node = node, .path = walker->path, .path_len = len};
    const struct bytes own = node_acl(node);
    node_stat(node, &visit.stat);
    if (visit.stat.unborn_of != 0)
        return;
    visit.acl = own.len > 0 ? own : acl_for_mode(walker, visit.stat.mode, above);
    walker->visit(walker->arg, &visit);
    if (own.len > 0 && len > 0)
        above.acl = own;
    else
        above.are_closed |= (visit.stat.mode & S_IXOTH) == 0;
    for (const struct node *child = node_first_child(node); child != NULL; child = node_next_sibling(child)) {
        const size_t child_len = enter_child(walker, len, child);
        if (child_len > 0)
            walk_subtree(walker, child, child_len, above);
    }
}

void zk_walk(const struct state *state, void (*visit)(void *arg, const struct zk_visit *visit), void *arg)
{
    struct zk_walker *walker = mem_new(sizeof *walker);
    walker->state = state;
    walker->visit = visit;
    walker->arg = arg;
    walk_subtree(walker, state_node(state, ROOT_ID), 0, (struct ancestors){0});
    free(walker);
}
