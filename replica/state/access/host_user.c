/* host_user.c - checks modes for a mount's user, for those names of a file that the mount's kernel has not checked. */
#include "replica/state/access/access_internal.h"
#include "replica/state/internal.h"

enum { MODE_WRITE = 02, MODE_SEARCH = 01, MODE_STICKY = 01000 };

/* The search is binary, because it runs for each directory above each name of a file. */
static bool is_in_group(const struct host_user *user, uint32_t gid)
{
    for (size_t from = 0, to = user->groups.len / sizeof gid; from < to;) {
        const size_t middle = from + (to - from) / 2;
        const uint64_t group = le_get((const uint8_t *)user->groups.at + middle * sizeof gid, sizeof gid);
        if (group == gid)
            return true;
        if (group < gid)
            from = middle + 1;
        else
            to = middle;
    }
    return user->gid == gid;
}

static bool mode_allows(const struct host_user *user, const struct node *directory, unsigned wanted)
{
    const struct node_attr *attr = &directory->attr;
    const unsigned shift = attr->uid == user->uid ? 6 : is_in_group(user, attr->gid) ? 3 : 0;
    return user->uid == 0 || ((unsigned)attr->mode >> shift & wanted) == wanted;
}

static bool reaches(const struct host_user *user, const struct node *directory)
{
    for (; directory != NULL && mode_allows(user, directory, MODE_SEARCH); directory = directory->parent)
        if (directory->id == user->root)
            return true;
    return false;
}

bool host_user_may_take(const struct host_user *user, const struct node *name)
{
    const struct node *directory = name->parent;
    const bool owns = user->uid == 0 || user->uid == directory->attr.uid || user->uid == node_target(name)->attr.uid;
    return reaches(user, directory) && mode_allows(user, directory, MODE_WRITE) &&
           (owns || (directory->attr.mode & MODE_STICKY) == 0);
}
