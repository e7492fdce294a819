#include "replica/zk/watch/names.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "replica/state/base/hash.h"

static uint32_t name_hash(const void *record)
{
    return ((const struct name *)record)->hash;
}

void names_init(struct names *names)
{
    pool_init(&names->pool, sizeof(struct name), name_hash);
    const uint32_t root = pool_add(&names->pool, &(struct name){.text = NULL});
    assert(root == NAME_ROOT);
    names->bytes = 0;
    names->is_listing = false;
}

void names_free(struct names *names)
{
    for (uint32_t i = 1; i <= names->pool.made; i++)
        free(name_at(names, i)->text);
    pool_free(&names->pool);
}

struct name *name_at(const struct names *names, uint32_t number)
{
    return pool_at(&names->pool, number);
}

bool name_take(struct bytes *path, struct bytes *text)
{
    if (path->len <= 1)
        return false;
    const char *at = (const char *)path->at + 1, *slash = memchr(at, '/', path->len - 1);
    *text = (struct bytes){at, slash == NULL ? path->len - 1 : (size_t)(slash - at)};
    *path = (struct bytes){at + text->len, path->len - 1 - text->len};
    return true;
}

static uint32_t text_hash(uint32_t parent, struct bytes text)
{
    return (uint32_t)hash_bytes(text.at, text.len, parent);
}

uint32_t name_child(const struct names *names, uint32_t parent, struct bytes text)
{
    const uint32_t hash = text_hash(parent, text);
    uint32_t number = pool_find(&names->pool, hash);
    while (number != 0) {
        const struct name *name = name_at(names, number);
        if (name->hash == hash && name->parent == parent && bytes_are(text, name->text))
            break;
        number = name->head.next;
    }
    return number;
}

uint32_t name_find(const struct names *names, struct bytes path)
{
    uint32_t number = NAME_ROOT;
    for (struct bytes text; number != 0 && name_take(&path, &text);)
        number = name_child(names, number, text);
    return number;
}

static uint32_t name_add(struct names *names, uint32_t parent, struct bytes text)
{
    char *copy = mem_copy(text.at, text.len);
    const uint32_t next = name_at(names, parent)->child;
    const uint32_t number = pool_add(
        &names->pool, &(struct name){.hash = text_hash(parent, text), .parent = parent, .next = next, .text = copy});
    name_at(names, parent)->child = number;
    names->bytes += NAME_BYTES + text.len;
    if (next != 0)
        name_at(names, next)->prev = number;
    return number;
}

bool name_is_watched(const struct name *name)
{
    return name->watches[NAME_PLAIN] != 0 || name->watches[NAME_RECURSIVE] != 0;
}

static bool name_is_needed(const struct name *name)
{
    return name_is_watched(name) || name->child != 0 || name->parent == 0;
}

static void name_remove(struct names *names, uint32_t number)
{
    struct name *name = name_at(names, number);
    if (name->prev == 0)
        name_at(names, name->parent)->child = name->next;
    else
        name_at(names, name->prev)->next = name->next;
    if (name->next != 0)
        name_at(names, name->next)->prev = name->prev;
    names->bytes -= NAME_BYTES + strlen(name->text);
    free(name->text);
    name->text = NULL;
    pool_remove(&names->pool, number);
}

void name_release(struct names *names, uint32_t number)
{
    while (!names->is_listing && !name_is_needed(name_at(names, number))) {
        const uint32_t parent = name_at(names, number)->parent;
        name_remove(names, number);
        number = parent;
    }
}

uint32_t name_need(struct names *names, struct bytes path)
{
    uint32_t number = NAME_ROOT;
    for (struct bytes text; name_take(&path, &text);) {
        uint32_t child = name_child(names, number, text);
        number = child != 0 ? child : name_add(names, number, text);
    }
    return number;
}

/* --- listing --- */

static void listing_enter(struct listing *listing, uint32_t number)
{
    const char *text = name_at(listing->names, number)->text;
    const size_t len = strlen(text);
    assert(listing->len + 1 + len < sizeof listing->path);
    listing->path[listing->len++] = '/';
    memcpy(listing->path + listing->len, text, len);
    listing->len += len;
}

/*
 * Returns the next name below `top`, parents first, or 0 at the end. A name whose subtree is finished is removed if it
 * is no longer needed.
 */
static uint32_t listing_advance(struct listing *listing, uint32_t top, uint32_t number)
{
    const struct name *name = name_at(listing->names, number);
    uint32_t next = name->child;
    while (next == 0 && number != top) {
        const uint32_t parent = name->parent;
        next = name->next;
        listing->len -= strlen(name->text) + 1;
        if (!name_is_needed(name))
            name_remove(listing->names, number);
        number = parent;
        name = name_at(listing->names, number);
    }
    if (next != 0)
        listing_enter(listing, next);
    return next;
}

void listing_begin(struct listing *listing, struct names *names, struct bytes path)
{
    assert(!names->is_listing);
    listing->names = names;
    listing->top = listing->at = name_find(names, path);
    listing->len = path.len == 1 ? 0 : path.len;
    memcpy(listing->path, path.at, listing->len);
    names->is_listing = listing->top != 0;
}

bool listing_next(struct listing *listing, struct bytes *path)
{
    if (listing->at == 0)
        return false;
    do
        listing->at = listing_advance(listing, listing->top, listing->at);
    while (listing->at != 0 && !name_is_watched(name_at(listing->names, listing->at)));
    *path = (struct bytes){listing->path, listing->len};
    if (listing->at != 0)
        return true;
    listing->names->is_listing = false;
    name_release(listing->names, listing->top);
    return false;
}
