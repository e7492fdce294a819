#include "replica/zk/watch/visibility.h"

#include <string.h>

#include "replica/state/access/access.h"
#include "replica/state/principal.h"
#include "replica/state/view.h"
#include "replica/zk/convert/convert.h"

/* Returns the nearest znode above a path, or NULL if the path is malformed. *steps counts the components below it. */
static const struct node *find_above(const struct state *state, struct jute_bytes path, size_t *steps)
{
    char room[LIMIT_PATH_BYTES];
    *steps = 0;
    if (!convert_path_is_valid(path, false))
        return NULL;
    const struct node *above = state_node(state, ROOT_ID);
    struct bytes rest = convert_path(state, path, room).path;
    while (rest.len > 0) {
        const char *name = rest.at, *slash = memchr(name, '/', rest.len);
        const size_t len = slash ? (size_t)(slash - name) : rest.len;
        const struct node *child = slash && *steps == 0 ? node_child(state, above, name, len) : NULL;
        above = child ? child : above;
        *steps += !child;
        rest = slash ? (struct bytes){slash + 1, rest.len - len - 1} : (struct bytes){0};
    }
    return above;
}

bool viewer_may(const struct state *state, const struct viewer *viewer, const struct node *name, unsigned perms)
{
    return viewer->is_guest ? access_allows_guest(state, name, viewer->principal, viewer->ids, perms)
                            : access_allows(state, name, viewer->session, perms);
}

bool may_see_missing(const struct state *state, const struct viewer *viewer, struct jute_bytes path)
{
    size_t steps;
    const struct node *above = find_above(state, path, &steps);
    if (above && viewer->is_guest)
        return viewer->principal == PRINCIPAL_MOUNT || principal_reaches_below(state, viewer->principal, above);
    return !above || access_reaches_below(state, above, viewer->session);
}

bool may_see_path(const struct state *state, const struct viewer *viewer, struct jute_bytes path)
{
    const struct node *name = convert_find(state, path);
    return name ? viewer_may(state, viewer, name, ACL_READ) : may_see_missing(state, viewer, path);
}

/* --- events --- */

static bool reads_by_any_name(const struct state *state, uint64_t session, const struct node *node)
{
    while (node && !access_allows(state, node, session, ACL_READ))
        node = node_next_name(node);
    return node;
}

/* Returns whether the directory that many steps above a znode is granted, or leads to a grant. */
static bool leads_to_grant(const struct state *state, uint64_t session, const struct node *node, size_t steps)
{
    struct session_info info;
    uint32_t index = 0;
    for (; node && steps > 0; steps--)
        node = node_parent(state, node);
    return node && state_session(state, session, &info) && principal_next_grant(state, info.principal, node, &index);
}

/*
 * Checks access to a name that no longer exists, at its old position. If its directory has moved too, the nearest
 * remaining ancestor is checked instead. The client must then also be able to search the moved directories.
 */
static bool sees_former_name(const struct state *state, uint64_t session, const struct watch_event *event)
{
    size_t steps;
    const struct node *above = find_above(state, convert_bytes(event->path), &steps);
    if (!above)
        return false;
    const bool sees = access_allows_in(state, event->node, above, session, ACL_READ);
    if (steps == 1)
        return sees;
    return (sees || leads_to_grant(state, session, event->node, steps - 1)) &&
           reads_by_any_name(state, session, event->node);
}

/* The deletion is that of the znode's last name, which may have been in another directory than the event's name. */
static bool sees_deleted(const struct state *state, uint64_t session, const struct watch_event *event)
{
    size_t steps;
    struct change deleted = *event->deleted;
    const struct node *above = find_above(state, convert_bytes(event->path), &steps);
    if (!above || steps > 1 || node_own_id(above) == deleted.parent)
        return change_allows(state, &deleted, session, ACL_READ);
    deleted.parent = node_own_id(above);
    return change_allows(state, &deleted, session, ACL_READ) && access_enters(state, above, session);
}

bool may_see_event(const struct state *state, uint64_t session, const struct watch_event *event)
{
    if (!event->node)
        return !event->deleted || sees_deleted(state, session, event);
    const struct node *name = convert_find(state, convert_bytes(event->path));
    if (name && node_znode(name) == event->node)
        return access_allows(state, name, session, ACL_READ);
    return sees_former_name(state, session, event);
}
