/*
 * Rules:
 *  1. A watch is in three places: the pool, the list of its name, and the list of its watcher.
 *  2. A watcher has at most one watch on a name, and that watch has at least one kind.
 *  3. A function that removes a watch must call name_release afterwards.
 */
#include "replica/zk/watch/watches.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "replica/state/base/hash.h"
#include "replica/zk/watch/names.h"

struct watch {
    struct pool_head head;
    uint32_t watcher; /* the number of the watcher's struct seat */
    uint32_t name : 28, kinds : 4;
    uint32_t name_next, name_prev;
    uint32_t own_next, own_prev; /* These link the watches of one watcher. */
};

/* Gives a watcher a 32-bit number, which takes less room in a watch than a pointer. */
struct seat {
    struct pool_head head;
    struct watcher *watcher;
};

struct watches {
    struct names names;
    struct pool watches, seats;
    uint64_t max_bytes;
    uint32_t paths;
    uint64_t told; /* the number of the newest event */
};

static_assert(sizeof(struct watch) == 28, "a watch is small");
static_assert(LIMIT_WATCH_BYTES / NAME_BYTES < 1u << 27, "a name's number fits into a watch");

/* --- records --- */

static uint32_t pair_hash(uint32_t watcher, uint32_t name)
{
    return (uint32_t)hash_mix((uint64_t)watcher << 32 | name);
}

static uint32_t watch_hash(const void *record)
{
    const struct watch *watch = record;
    return pair_hash(watch->watcher, watch->name);
}

static uint32_t seat_hash(const void *record)
{
    return (uint32_t)hash_mix((uint64_t)(uintptr_t)((const struct seat *)record)->watcher);
}

static struct watch *watch_at(const struct watches *watches, uint32_t number)
{
    return pool_at(&watches->watches, number);
}

static struct watcher *watcher_at(const struct watches *watches, uint32_t seat)
{
    return ((struct seat *)pool_at(&watches->seats, seat))->watcher;
}

struct watches *watches_new(void)
{
    struct watches *watches = mem_new(sizeof *watches);
    watches->max_bytes = LIMIT_WATCH_BYTES;
    names_init(&watches->names);
    pool_init(&watches->watches, sizeof(struct watch), watch_hash);
    pool_init(&watches->seats, sizeof(struct seat), seat_hash);
    return watches;
}

/* --- watches --- */

static uint32_t watch_find(const struct watches *watches, const struct watcher *watcher, uint32_t name)
{
    if (watcher->seat == 0 || name == 0)
        return 0;
    uint32_t number = pool_find(&watches->watches, pair_hash(watcher->seat, name));
    while (number != 0) {
        const struct watch *watch = watch_at(watches, number);
        if (watch->watcher == watcher->seat && watch->name == name)
            break;
        number = watch->head.next;
    }
    return number;
}

static enum name_list watch_list(const struct watch *watch)
{
    return watch->kinds & WATCH_RECURSIVE ? NAME_RECURSIVE : NAME_PLAIN;
}

static void count_recursive(struct watches *watches, const struct watch *watch, bool enters)
{
    if (watch_list(watch) != NAME_RECURSIVE)
        return;
    for (uint32_t number = watch->name; number != 0; number = name_at(&watches->names, number)->parent)
        name_at(&watches->names, number)->recursive_within += enters ? 1 : UINT32_MAX;
}

static void watch_enter_name(struct watches *watches, uint32_t number)
{
    struct watch *watch = watch_at(watches, number);
    struct name *name = name_at(&watches->names, watch->name);
    uint32_t *list = &name->watches[watch_list(watch)];
    watches->paths += !name_is_watched(name);
    count_recursive(watches, watch, true);
    watch->name_prev = 0;
    watch->name_next = *list;
    if (*list != 0)
        watch_at(watches, *list)->name_prev = number;
    *list = number;
}

static void watch_leave_name(struct watches *watches, uint32_t number)
{
    struct watch *watch = watch_at(watches, number);
    struct name *name = name_at(&watches->names, watch->name);
    if (watch->name_prev == 0)
        name->watches[watch_list(watch)] = watch->name_next;
    else
        watch_at(watches, watch->name_prev)->name_next = watch->name_next;
    if (watch->name_next != 0)
        watch_at(watches, watch->name_next)->name_prev = watch->name_prev;
    count_recursive(watches, watch, false);
    watches->paths -= !name_is_watched(name);
}

static void watch_add(struct watches *watches, struct watcher *watcher, uint32_t name, unsigned kinds)
{
    if (watcher->seat == 0) {
        watcher->seat = pool_add(&watches->seats, &(struct seat){.watcher = watcher});
        watcher->told = 0;
    }
    const uint32_t number = pool_add(&watches->watches, &(struct watch){.watcher = watcher->seat,
                                                                        .name = name & 0xfffffff,
                                                                        .kinds = kinds & WATCH_ALL,
                                                                        .own_next = watcher->first});
    if (watcher->first != 0)
        watch_at(watches, watcher->first)->own_prev = number;
    watcher->first = number;
    watcher->count++;
    watch_enter_name(watches, number);
}

/* The name may have to be released afterwards. */
static void watch_remove(struct watches *watches, uint32_t number)
{
    struct watch *watch = watch_at(watches, number);
    struct watcher *watcher = watcher_at(watches, watch->watcher);
    watch_leave_name(watches, number);
    if (watch->own_prev == 0)
        watcher->first = watch->own_next;
    else
        watch_at(watches, watch->own_prev)->own_next = watch->own_next;
    if (watch->own_next != 0)
        watch_at(watches, watch->own_next)->own_prev = watch->own_prev;
    pool_remove(&watches->watches, number);
    if (--watcher->count == 0) {
        pool_remove(&watches->seats, watcher->seat);
        watcher->seat = 0;
    }
}

/* Sets the kinds of a watch, or removes the watch if `kinds` is 0. */
static void watch_set_kinds(struct watches *watches, uint32_t number, unsigned kinds)
{
    struct watch *watch = watch_at(watches, number);
    if (kinds == 0) {
        watch_remove(watches, number);
    } else if (((kinds ^ watch->kinds) & WATCH_RECURSIVE) == 0) {
        watch->kinds = kinds & WATCH_ALL;
    } else {
        watch_leave_name(watches, number);
        watch->kinds = kinds & WATCH_ALL;
        watch_enter_name(watches, number);
    }
}

void watches_set_limit(struct watches *watches, uint64_t bytes)
{
    watches->max_bytes = bytes < LIMIT_WATCH_BYTES ? bytes : LIMIT_WATCH_BYTES;
}

static bool has_room(const struct watches *watches, const struct watcher *watcher)
{
    const uint64_t each = sizeof(struct watch) + sizeof *watches->watches.buckets;
    const uint64_t reserve = watcher->count < LIMIT_FEW_WATCHES ? 0 : watches->max_bytes / 8;
    return watches->watches.count * each + watches->names.bytes + reserve < watches->max_bytes;
}

bool watches_add(struct watches *watches, struct watcher *watcher, struct bytes path, unsigned kinds)
{
    assert(kinds != 0 && path.len > 0 && path.len <= LIMIT_CLIENT_PATH_BYTES);
    const uint32_t known = watch_find(watches, watcher, name_find(&watches->names, path));
    if (known != 0) {
        watch_set_kinds(watches, known, watch_at(watches, known)->kinds | kinds);
        return true;
    }
    if (!has_room(watches, watcher))
        return false;
    watch_add(watches, watcher, name_need(&watches->names, path), kinds);
    return true;
}

unsigned watches_kinds(const struct watches *watches, const struct watcher *watcher, struct bytes path)
{
    const uint32_t number = watch_find(watches, watcher, name_find(&watches->names, path));
    return number == 0 ? 0 : watch_at(watches, number)->kinds;
}

bool watches_remove(struct watches *watches, struct watcher *watcher, struct bytes path, unsigned kinds)
{
    const uint32_t name = name_find(&watches->names, path), number = watch_find(watches, watcher, name);
    if (number == 0 || (watch_at(watches, number)->kinds & kinds) == 0)
        return false;
    watch_set_kinds(watches, number, watch_at(watches, number)->kinds & ~kinds);
    name_release(&watches->names, name);
    return true;
}

bool watches_forget_some(struct watches *watches, struct watcher *watcher, uint32_t most)
{
    for (; watcher->first != 0 && most > 0; most--) {
        const uint32_t name = watch_at(watches, watcher->first)->name;
        watch_remove(watches, watcher->first);
        name_release(&watches->names, name);
    }
    return watcher->first == 0;
}

void watches_forget(struct watches *watches, struct watcher *watcher)
{
    watches_forget_some(watches, watcher, UINT32_MAX);
}

void watches_free(struct watches *watches)
{
    if (watches == NULL)
        return;
    names_free(&watches->names);
    pool_free(&watches->watches);
    pool_free(&watches->seats);
    free(watches);
}

struct watches_count watches_count(const struct watches *watches)
{
    return (struct watches_count){watches->seats.count, watches->paths, watches->watches.count,
                                  name_at(&watches->names, NAME_ROOT)->recursive_within};
}

/* --- events --- */

unsigned watches_kinds_of(int32_t watcher_type)
{
    switch (watcher_type) {
    case ZK_WATCHER_CHILDREN:
        return WATCH_CHILD;
    case ZK_WATCHER_DATA:
        return WATCH_DATA;
    case ZK_WATCHER_ANY:
        return WATCH_ALL;
    case ZK_WATCHER_PERSISTENT:
        return WATCH_PERSISTENT;
    case ZK_WATCHER_PERSISTENT_RECURSIVE:
        return WATCH_RECURSIVE;
    default:
        return 0;
    }
}

struct telling {
    struct watches *watches;
    void (*tell)(void *arg, struct watcher *watcher);
    void *arg;
};

/* Notifies the watches in a list that have one of the kinds `wanted`, then removes the kinds `once` from them. */
static void tell_list(const struct telling *telling, uint32_t number, unsigned wanted, unsigned once)
{
    struct watches *watches = telling->watches;
    while (number != 0) {
        const struct watch *watch = watch_at(watches, number);
        const uint32_t next = watch->name_next;
        if (watch->kinds & wanted) {
            struct watcher *watcher = watcher_at(watches, watch->watcher);
            if (watcher->told != watches->told)
                telling->tell(telling->arg, watcher);
            watcher->told = watches->told;
            watch_set_kinds(watches, number, watch->kinds & ~once);
        }
        number = next;
    }
}

/* Notifies the recursive watches on a path and its ancestors. Returns the path's name, or 0 if it has none. */
static uint32_t tell_recursive(const struct telling *telling, struct bytes path)
{
    const struct names *names = &telling->watches->names;
    uint32_t number = NAME_ROOT;
    for (struct bytes text; number != 0; number = name_child(names, number, text)) {
        tell_list(telling, name_at(names, number)->watches[NAME_RECURSIVE], WATCH_RECURSIVE, 0);
        if (!name_take(&path, &text))
            break;
    }
    return number;
}

void watches_tell(struct watches *watches, struct bytes path, enum zk_event_type type,
                  void (*tell)(void *arg, struct watcher *watcher), void *arg)
{
    const struct telling telling = {watches, tell, arg};
    const bool of_children = type == ZK_EVENT_CHILDREN_CHANGED, of_end = type == ZK_EVENT_DELETED;
    const unsigned once = of_children ? WATCH_CHILD : of_end ? WATCH_DATA | WATCH_CHILD : WATCH_DATA;
    watches->told++;
    const uint32_t name = of_children ? name_find(&watches->names, path) : tell_recursive(&telling, path);
    if (name == 0)
        return;
    for (int list = 0; list < NAME_LISTS; list++)
        tell_list(&telling, name_at(&watches->names, name)->watches[list], once | WATCH_PERSISTENT, once);
    name_release(&watches->names, name);
}

bool watches_are_recursive(struct watches *watches, struct bytes path)
{
    uint32_t number = NAME_ROOT;
    for (struct bytes text; number != 0; number = name_child(&watches->names, number, text)) {
        const struct name *name = name_at(&watches->names, number);
        if (name->watches[NAME_RECURSIVE] != 0)
            return true;
        if (name->recursive_within == 0 || !name_take(&path, &text))
            return name->recursive_within != 0;
    }
    return false;
}

void watches_list_below(struct watches *watches, struct bytes path, struct listing *listing)
{
    listing_begin(listing, &watches->names, path);
}
