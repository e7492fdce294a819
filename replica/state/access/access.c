/* access.c - checks whether a session may do what it requests. */
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/access/access_internal.h"
#include "replica/state/base/acl_index.h"
#include "replica/state/internal.h"

/* The mode and ACL list of a deleted znode, kept to decide which clients may learn of the deletion. */
struct lost_access {
    uint32_t mode;
    bool open;              /* as NODE_OPEN */
    struct blob *acl;       /* counted; may be NULL */
    struct blob *acl_above; /* as find_acl_above, for a znode without a list; counted; may be NULL */
};

enum { OTHERS_READ = 04, OTHERS_WRITE = 02, OTHERS_SEARCH = 01, MODE_STICKY = 01000 };

/* Returns whether the actor is a ZooKeeper client without the `super` id, so that ACL lists and modes restrict it. */
static bool is_plain_client(const struct actor *actor)
{
    return actor->client != NULL && !ids_are_super(actor->client->ids);
}

/*
 * Returns whether "others" may search every directory without an ACL, from this one up to the root. With name_rights
 * the root's mode counts too. No client chose the root's ACL, so that ACL must not expose what mounts have created.
 */
static bool others_may_reach(const struct actor *actor, const struct node *directory)
{
    struct ancestry *ancestry = actor->ancestry;
    for (; directory != NULL; directory = directory->parent) {
        if (ancestry != NULL && directory == ancestry->pivot) {
            if (!ancestry->others.known)
                ancestry->others.reach =
                    others_may_reach(&(struct actor){.name_rights = actor->name_rights}, directory);
            ancestry->others.known = true;
            return ancestry->others.reach;
        }
        if ((directory->attr.mode & OTHERS_SEARCH) == 0 &&
            (node_acl(directory).len == 0 || (actor->name_rights && directory->parent == NULL)))
            return false;
    }
    return true;
}

static bool others_reach_any_name(const struct actor *actor, const struct node *node)
{
    for (const struct node *name = node; name != NULL; name = actor->name_rights ? node_next_name(name) : NULL)
        if (others_may_reach(actor, name->parent))
            return true;
    return false;
}

static unsigned perms_of_others(uint32_t mode)
{
    unsigned perms = (mode & OTHERS_READ) != 0 ? ACL_READ : 0;
    return (mode & OTHERS_WRITE) != 0 ? perms | ACL_WRITE | ACL_CREATE | ACL_DELETE : perms;
}

static bool client_may(const struct actor *actor, const struct node *name, unsigned perms)
{
    const struct node *node = node_target(name);
    if (node_acl(node).len > 0)
        return (node->attr.flags & NODE_OPEN) != 0 || acl_allows(node->more->attr.acl, actor->client->ids, perms);
    return (perms_of_others(node->attr.mode) & perms) != 0 && others_reach_any_name(actor, node);
}

/*
 * Returns whether the name counts as created by a ZooKeeper client. A hard link never does, because only mounts create
 * hard links, even to the znodes of clients.
 */
static bool is_clients_name(const struct node *name)
{
    const struct node *node = node_target(name);
    return (node_acl(node).len > 0 || (node->attr.flags & NODE_ANY_KIND) != 0) && node_name_id(name) == node->id;
}

/*
 * Returns whether the modes let a client remove a name that a mount has created. A client never owns such a name, so
 * the sticky bit always forbids the removal.
 */
static bool others_may_take(const struct actor *actor, const struct node *name)
{
    const unsigned mode = name->parent->attr.mode & (OTHERS_WRITE | OTHERS_SEARCH | MODE_STICKY);
    return mode == (OTHERS_WRITE | OTHERS_SEARCH) && others_may_reach(actor, name->parent);
}

/* Returns the record that restricts a principal, or NULL if the principal has full access. */
static const struct principal_info *limits_of(const struct state *state, uint64_t principal)
{
    static const struct principal_info revoked;
    if (principal == PRINCIPAL_REPLICA || (principal == PRINCIPAL_MOUNT && state->principal_count == 0))
        return NULL;
    const struct principal_info *info = principal_find(state, principal);
    if (info == NULL)
        return principal == PRINCIPAL_MOUNT ? NULL : &revoked;
    return grant_is_whole(info) ? NULL : info;
}

/*
 * ZooKeeper clients have no key, so their ids and the ACL lists decide what they may do. If their port acts for a
 * principal, both the ACL list and the principal's grants must allow a request.
 */
struct actor access_actor(const struct state *state, const struct session *session, uint64_t principal)
{
    const bool client = session != NULL && session->ids != NULL;
    const bool bound = !client || principal != PRINCIPAL_MOUNT;
    return (struct actor){.client = client ? session : NULL,
                          .limits = bound ? limits_of(state, principal) : NULL,
                          .name_rights = state->version >= STATE_VERSION_NAME_RIGHTS};
}

bool access_authorize(const struct actor *actor, const struct node *node, unsigned perms)
{
    if (actor->limits != NULL && !grant_allows(actor->limits, node, perms, actor->ancestry))
        return false;
    return !is_plain_client(actor) || client_may(actor, node, perms);
}

bool access_authorize_name(const struct actor *actor, const struct node *name)
{
    if (actor->limits != NULL && !grant_reaches_name(actor->limits, name, actor->ancestry))
        return false;
    return node_target(name)->attr.links == 0 || !is_plain_client(actor) || is_clients_name(name) ||
           others_may_reach(actor, name->parent);
}

static struct actor actor_of(const struct state *state, uint64_t id)
{
    const struct session *session = id == 0 ? NULL : session_find(state, id);
    return session == NULL ? (struct actor){0} : access_actor(state, session, session->info.principal);
}

/* Returns the nearest ACL list at or above a directory, or NULL if that list is open or is the root's. */
static struct blob *find_acl_above(const struct node *directory)
{
    while (directory != NULL && node_acl(directory).len == 0)
        directory = directory->parent;
    if (directory == NULL || directory->parent == NULL || (directory->attr.flags & NODE_OPEN) != 0)
        return NULL;
    return directory->more->attr.acl;
}

static bool reads_below(const struct session *client, const struct blob *acl_above)
{
    return acl_above == NULL || acl_allows(acl_above, client->ids, ACL_READ);
}

/* No entry may depend on the list above, because a log that an earlier release wrote must give the same tree. */
static bool may_look(const struct actor *actor, const struct node *name, unsigned perms)
{
    if (!access_authorize(actor, name, perms) || !access_authorize_name(actor, name))
        return false;
    if (!is_plain_client(actor) || node_acl(node_target(name)).len > 0)
        return true;
    return reads_below(actor->client, find_acl_above(name->parent));
}

bool access_allows(const struct state *state, const struct node *name, uint64_t session, unsigned perms)
{
    const struct actor actor = actor_of(state, session);
    return may_look(&actor, name, perms);
}

bool access_allows_guest(const struct state *state, const struct node *name, uint64_t principal, struct bytes ids,
                         unsigned perms)
{
    const struct session guest = {.ids = ids_blob_new(ids)};
    const struct actor actor = access_actor(state, &guest, principal);
    const bool allowed = guest.ids != NULL && may_look(&actor, name, perms);
    blob_unref(guest.ids);
    return allowed;
}

bool access_allows_in(const struct state *state, const struct node *node, const struct node *directory,
                      uint64_t session, unsigned perms)
{
    struct node placed = *node_target(node);
    placed.parent = tree_entry(state, directory->id);
    placed.attr.links = 0;
    return access_allows(state, &placed, session, perms) && access_enters(state, directory, session);
}

bool access_enters(const struct state *state, const struct node *directory, uint64_t session)
{
    const struct actor actor = actor_of(state, session);
    return !is_plain_client(&actor) || others_may_reach(&actor, directory);
}

static bool reaches_below(const struct principal_info *limits, const struct node *node)
{
    return limits == NULL || (grant_reaches_name(limits, node, NULL) && grant_may_search(limits, node));
}

bool access_reaches_below(const struct state *state, const struct node *node, uint64_t session)
{
    return reaches_below(actor_of(state, session).limits, node);
}

bool principal_reaches_below(const struct state *state, uint64_t principal, const struct node *node)
{
    return reaches_below(limits_of(state, principal), node);
}

bool principal_may_write_somewhere(const struct state *state, uint64_t principal)
{
    return grant_may_write(limits_of(state, principal));
}

bool principal_may(const struct state *state, uint64_t principal, const struct node *node, unsigned perms)
{
    const struct actor actor = access_actor(state, NULL, principal);
    return access_authorize(&actor, node, perms);
}

bool principal_may_read(const struct state *state, uint64_t principal, const struct node *node)
{
    return principal_may(state, principal, node, ACL_READ);
}

bool principal_reaches_name(const struct state *state, uint64_t principal, const struct node *name)
{
    const struct principal_info *limits = limits_of(state, principal);
    return limits == NULL || grant_reaches_name(limits, name, NULL);
}

const struct node *principal_first_name(const struct state *state, uint64_t principal, const struct node *node)
{
    const struct node *name = node_target(node);
    while (name != NULL && !principal_reaches_name(state, principal, name))
        name = node_next_name(name);
    return name;
}

bool principal_may_read_all(const struct state *state, uint64_t principal)
{
    const struct principal_info *limits = limits_of(state, principal);
    return limits == NULL || grant_reads_all(limits);
}

bool principal_modes_allow(const struct state *state, uint64_t principal, const struct node *then)
{
    const struct principal_info *limits = limits_of(state, principal);
    return limits == NULL || grant_modes_allow(limits, then);
}

unsigned principal_directory_rights(const struct state *state, uint64_t principal, uint64_t id, directory_finder *find,
                                    const void *arg)
{
    const struct principal_info *limits = limits_of(state, principal);
    return limits == NULL ? DIRECTORY_SEARCH | DIRECTORY_LIST : grant_directory_rights(limits, id, find, arg);
}

const struct node *principal_next_grant(const struct state *state, uint64_t principal, const struct node *top,
                                        uint32_t *index)
{
    const struct principal_info *info = principal_find(state, principal);
    while (info != NULL && *index < info->grant_count) {
        const struct node *granted = tree_node(state, info->grants[(*index)++].id);
        if (granted != NULL && tree_within(granted, top))
            return granted;
    }
    return NULL;
}

const struct node *principal_grant(const struct state *state, uint64_t principal, const struct node *node, bool write)
{
    const struct principal_info *limits = limits_of(state, principal);
    return limits == NULL ? state->root : grant_above(limits, node, write, NULL);
}

bool principal_may_all(const struct state *state, uint64_t principal)
{
    return limits_of(state, principal) == NULL;
}

struct lost_access *access_lose(const struct node *name)
{
    const struct node *node = node_target(name);
    struct lost_access *access = mem_new(sizeof *access);
    access->mode = node->attr.mode;
    access->open = (node->attr.flags & NODE_OPEN) != 0;
    access->acl = blob_ref(node->more == NULL ? NULL : node->more->attr.acl);
    if (access->acl == NULL && !access->open)
        access->acl_above = blob_ref(find_acl_above(name->parent));
    return access;
}

void access_lost_free(struct lost_access *access)
{
    if (access == NULL)
        return;
    blob_unref(access->acl);
    blob_unref(access->acl_above);
    free(access);
}

/* If the parent directory was deleted too, the modes above the znode are unknown, and are not checked. */
bool change_allows(const struct state *state, const struct change *change, uint64_t session, unsigned perms)
{
    const struct actor actor = actor_of(state, session);
    const struct session *client = actor.client;
    const struct lost_access *access = change->access;
    const struct node *parent = tree_node(state, change->parent);
    if (actor.limits != NULL && (parent == NULL || !grant_reaches(actor.limits, parent, false, NULL)))
        return false;
    if (client == NULL || access == NULL || ids_are_super(client->ids))
        return client == NULL || access != NULL;
    if (access->open || access->acl != NULL)
        return access->open || acl_allows(access->acl, client->ids, perms);
    return (perms_of_others(access->mode) & perms) != 0 && others_may_reach(&actor, parent) &&
           reads_below(client, parent != NULL ? find_acl_above(parent) : access->acl_above);
}

bool access_may_take(const struct actor *actor, const struct node *name)
{
    if (actor->limits != NULL && !grant_may_take(actor->limits, name))
        return false;
    return !actor->name_rights || !is_plain_client(actor) || is_clients_name(name) || others_may_take(actor, name);
}
