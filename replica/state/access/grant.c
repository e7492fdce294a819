/* grant.c - checks a request against a principal's grants, and against the modes if it acts as a fixed user. */
#include "replica/state/access/access_internal.h"
#include "replica/state/internal.h"

enum { MODE_READ = 04, MODE_WRITE = 02, MODE_SEARCH = 01, MODE_ALL = 07, MODE_STICKY = 01000, MODE_SET_GID = 02000 };

static bool is_bound_by_modes(const struct principal_info *who)
{
    return who->fixed && who->uid != 0;
}

/* --- modes --- */

static unsigned mode_bits(const struct principal_info *who, uint32_t mode, uint32_t uid, uint32_t gid)
{
    if (!is_bound_by_modes(who))
        return MODE_ALL;
    if (uid == who->uid)
        return mode >> 6 & MODE_ALL;
    return (gid == who->gid ? mode >> 3 : mode) & MODE_ALL;
}

static unsigned mode_for(const struct principal_info *who, const struct node *node)
{
    return mode_bits(who, node->attr.mode, node->attr.uid, node->attr.gid);
}

/* The owner may always read and write a file, because programs may make an open file read-only and then write. */
static unsigned perms_by_mode(const struct principal_info *who, const struct node *node)
{
    unsigned mode = mode_for(who, node), perms = 0;
    if (!is_bound_by_modes(who))
        return ACL_ALL;
    if (node->attr.uid == who->uid)
        perms = node_is_directory(node) ? ACL_ADMIN : ACL_ADMIN | ACL_READ | ACL_WRITE;
    perms |= (mode & MODE_READ) != 0 ? ACL_READ : 0;
    perms |= (mode & MODE_WRITE) != 0 ? ACL_WRITE : 0;
    return (mode & MODE_WRITE) != 0 && (mode & MODE_SEARCH) != 0 ? perms | ACL_CREATE | ACL_DELETE : perms;
}

/* --- grants --- */

static bool is_granted(const struct principal_info *who, uint64_t id, bool write)
{
    for (uint32_t i = 0; i < who->grant_count; i++)
        if (who->grants[i].id == id && (who->grants[i].write || !write))
            return true;
    return false;
}

/*
 * Returns the nearest granted directory at or above a name. Returns NULL if there is none, or if the principal may not
 * search a directory between the two.
 */
static const struct node *find_grant(const struct principal_info *who, const struct node *name, bool write,
                                     struct ancestry *ancestry)
{
    for (const struct node *at = name; at != NULL; at = at->parent) {
        if (at != name && (mode_for(who, at) & MODE_SEARCH) == 0)
            return NULL;
        if (is_granted(who, at->id, write))
            return at;
        if (ancestry == NULL || at != ancestry->pivot)
            continue;
        if (!ancestry->grants[write].known)
            ancestry->grants[write].above = find_grant(who, at, write, NULL);
        ancestry->grants[write].known = true;
        return ancestry->grants[write].above;
    }
    return NULL;
}

const struct node *grant_above(const struct principal_info *who, const struct node *node, bool write,
                               struct ancestry *ancestry)
{
    const struct node *grant = NULL;
    for (const struct node *name = node_target(node); name != NULL && grant == NULL; name = node_next_name(name))
        grant = find_grant(who, name, write, ancestry);
    return grant;
}

bool grant_reaches(const struct principal_info *who, const struct node *node, bool write, struct ancestry *ancestry)
{
    return grant_above(who, node, write, ancestry) != NULL;
}

bool grant_reaches_name(const struct principal_info *who, const struct node *name, struct ancestry *ancestry)
{
    return find_grant(who, name, false, ancestry) != NULL;
}

bool grant_allows(const struct principal_info *who, const struct node *name, unsigned perms, struct ancestry *ancestry)
{
    const struct node *node = node_target(name);
    perms &= perms_by_mode(who, node);
    if ((perms & ACL_READ) != 0 && grant_reaches(who, node, false, ancestry))
        return true;
    return (perms & ~(unsigned)ACL_READ) != 0 && grant_reaches(who, node, true, ancestry);
}

bool grant_is_whole(const struct principal_info *who)
{
    return who->whole || (!who->fixed && is_granted(who, ROOT_ID, true));
}

bool grant_modes_allow(const struct principal_info *who, const struct node *name)
{
    if ((perms_by_mode(who, node_target(name)) & ACL_READ) == 0)
        return false;
    for (const struct node *at = name; at != NULL; at = at->parent) {
        if (at != name && (mode_for(who, at) & MODE_SEARCH) == 0)
            return false;
        if (is_granted(who, at->id, false))
            break;
    }
    return true;
}

unsigned grant_directory_rights(const struct principal_info *who, uint64_t id, directory_finder *find, const void *arg)
{
    struct directory_place at;
    if (!find(arg, id, &at))
        return 0;
    const unsigned mode = mode_bits(who, at.mode, at.uid, at.gid);
    while (!is_granted(who, at.id, false))
        if (!find(arg, at.parent, &at) || (mode_bits(who, at.mode, at.uid, at.gid) & MODE_SEARCH) == 0)
            return 0;
    return ((mode & MODE_READ) != 0 ? DIRECTORY_LIST : 0u) | ((mode & MODE_SEARCH) != 0 ? DIRECTORY_SEARCH : 0u);
}

bool grant_reads_all(const struct principal_info *who)
{
    return is_granted(who, ROOT_ID, false) && !is_bound_by_modes(who);
}

bool grant_may_write(const struct principal_info *who)
{
    bool may = who == NULL || who->whole;
    for (uint32_t i = 0; !may && i < who->grant_count; i++)
        may = who->grants[i].write;
    return may;
}

bool grant_knows(const struct state *state, uint64_t id)
{
    for (size_t i = 0; i < state->principal_count; i++)
        if (is_granted(&state->principals[i], id, false))
            return true;
    return false;
}

/* --- checks that depend only on modes and owners --- */

bool grant_may_search(const struct principal_info *who, const struct node *node)
{
    return !node_is_directory(node) || (mode_for(who, node) & MODE_SEARCH) != 0;
}

bool grant_may_take(const struct principal_info *who, const struct node *name)
{
    const struct node *directory = name->parent;
    return !is_bound_by_modes(who) || (directory->attr.mode & MODE_STICKY) == 0 || directory->attr.uid == who->uid ||
           node_target(name)->attr.uid == who->uid;
}

bool grant_may_give(const struct principal_info *who, const struct node *node, const struct op_set_attr *op)
{
    if (!is_bound_by_modes(who))
        return true;
    return ((op->mask & ATTR_UID) == 0 || op->uid == node->attr.uid) &&
           ((op->mask & ATTR_GID) == 0 || op->gid == node->attr.gid || op->gid == who->gid);
}

void grant_own(const struct principal_info *who, struct node *node, const struct node *parent)
{
    if (!who->fixed)
        return;
    node->attr.uid = who->uid;
    node->attr.gid = (parent->attr.mode & MODE_SET_GID) != 0 ? parent->attr.gid : who->gid;
}
