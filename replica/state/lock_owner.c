/* lock_owner.c - indexes locks by their owner, so that the search for deadlocks can go from owner to owner. */
#include <assert.h>
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/base/hash.h"
#include "replica/state/lock.h"

static struct lock_owner *owner_at(const struct link *by_owner)
{
    return by_owner == NULL ? NULL : CONTAINER_OF(by_owner, struct lock_owner, by_owner);
}

static uint64_t hash_owner(uint64_t session, uint64_t number, enum lock_space space, uint64_t flocked)
{
    return hash_mix(hash_mix(hash_mix(session) + number) + flocked) + space;
}

static uint64_t hash_link(const struct link *link)
{
    const struct lock_owner *owner = owner_at(link);
    return hash_owner(owner->session, owner->number, owner->space, owner->flocked);
}

static uint64_t flocked_by(const struct lock *lock)
{
    return lock->space == LOCK_FLOCK ? lock->locked->by_id.key : 0;
}

void lock_owner_init(struct lock_table *locks)
{
    table_init(&locks->by_owner, hash_link);
}

static struct lock_owner *find_owner(const struct lock_table *locks, const struct lock *lock)
{
    const uint64_t flocked = flocked_by(lock);
    uint64_t hash = hash_owner(lock->session, lock->owner, lock->space, flocked);
    for (struct link *link = table_chain(&locks->by_owner, hash); link != NULL; link = link->next) {
        struct lock_owner *owner = owner_at(link);
        if (owner->session == lock->session && owner->number == lock->owner && owner->space == lock->space &&
            owner->flocked == flocked)
            return owner;
    }
    return NULL;
}

struct lock_owner *lock_owner_find(const struct state *state, const struct lock *lock)
{
    return find_owner(&state->locks, lock);
}

/* --- adding and removing locks --- */

static struct lock_owner *new_owner(struct lock_table *locks, const struct lock *lock)
{
    struct lock_owner *owner = mem_new(sizeof *owner);
    hook_init(&owner->held);
    hook_init(&owner->waits);
    owner->session = lock->session;
    owner->number = lock->owner;
    owner->space = lock->space;
    owner->flocked = flocked_by(lock);
    table_insert(&locks->by_owner, &owner->by_owner);
    locks->owners =
        mem_reserve(locks->owners, &locks->owner_capacity, locks->owner_count + 1, sizeof(struct lock_owner *));
    owner->at = locks->owner_count;
    locks->owners[locks->owner_count++] = owner;
    return owner;
}

static void free_owner(struct lock_table *locks, struct lock_owner *owner)
{
    assert(locks->owners[owner->at] == owner);
    struct lock_owner *last = locks->owners[--locks->owner_count];
    locks->owners[owner->at] = last;
    last->at = owner->at;
    table_remove(&locks->by_owner, &owner->by_owner);
    free(owner);
}

void lock_owner_add(struct lock_table *locks, struct lock *lock)
{
    struct lock_owner *owner = find_owner(locks, lock);
    if (owner == NULL)
        owner = new_owner(locks, lock);
    lock->whose = owner;
    hook_insert(&lock->sibling, lock->granted_zxid == 0 ? &owner->waits : &owner->held);
    owner->held_count += lock->granted_zxid != 0;
    locks->count++;
}

void lock_owner_remove(struct lock_table *locks, struct lock *lock)
{
    struct lock_owner *owner = lock->whose;
    hook_remove(&lock->sibling);
    owner->held_count -= lock->granted_zxid != 0;
    locks->count--;
    lock->whose = NULL;
    if (hook_alone(&owner->held) && hook_alone(&owner->waits))
        free_owner(locks, owner);
}

void lock_owner_free_all(struct lock_table *locks)
{
    for (size_t i = 0; i < locks->owner_count; i++)
        free(locks->owners[i]);
    free((void *)locks->owners);
    table_free(&locks->by_owner);
}

/* --- the locks of an owner --- */

struct lock *lock_of_sibling(const struct hook *sibling)
{
    return CONTAINER_OF(sibling, struct lock, sibling);
}

/* Iterates over the shorter of two lists: the locks that the owner holds, or the locks held on the znode. */
struct held_walk held_walk(const struct lock_owner *owner, const struct locked *locked)
{
    struct held_walk walk = {.owner = owner, .locked = locked};
    if (owner != NULL && locked != NULL)
        walk.list = owner->held_count < locked->count ? &owner->held : &locked->holders;
    walk.next = walk.list == NULL ? NULL : walk.list->next;
    return walk;
}

struct lock *held_next(struct held_walk *walk)
{
    while (walk->next != walk->list) {
        const struct hook *hook = walk->next;
        struct lock *lock =
            walk->list == &walk->locked->holders ? CONTAINER_OF(hook, struct lock, order) : lock_of_sibling(hook);
        walk->next = hook->next;
        if (lock->whose == walk->owner && lock->locked == walk->locked)
            return lock;
    }
    return NULL;
}
