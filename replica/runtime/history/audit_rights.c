/*
 * Decides which changes a principal with limited grants may see. The rules are those for reading the past: the
 * principal must have been able to list the directory then, and must be able to list it now. The first check uses the
 * state after the entry, and may run in a worker. The second check uses the current state.
 */
#include <assert.h>

#include "proto/base/memory.h"
#include "replica/runtime/history/audit_internal.h"
#include "replica/state/access/access.h"

enum { CHECK_STEPS = 16384 }; /* One call of audit_check_some visits about this many directories. */

enum audit_reach audit_reach_of(const struct state *now, uint64_t principal)
{
    if (principal_may_all(now, principal))
        return REACH_FULL;
    return principal_may_read_all(now, principal) ? REACH_READS_ALL : REACH_GRANTS;
}

/* --- the first check --- */

struct audit_side audit_side_of(const struct audit_page *page, const struct state *then, const struct audit_name *name)
{
    struct audit_side side = {.known = audit_name_common(name, page->path), .by_parent = true};
    if (page->reach != REACH_GRANTS)
        return side;
    const size_t own = name->way_count > name->depth ? 1 : 0; /* The way begins with the znode itself. */
    side.way_count = name->way_count;
    side.by_parent = audit_way_is_listable(then, page->principal, name->way + own, name->way_count - own, side.known);
    side.by_itself = own && audit_way_is_listable(then, page->principal, name->way, name->way_count, side.known);
    return side;
}

bool audit_side_is_visible(const struct audit_side *side)
{
    return side->by_parent || side->by_itself;
}

void audit_add(struct audit_page *page, const struct audit_candidate *candidate, const struct audit_change *change)
{
    struct buffer *to = page->reach == REACH_GRANTS ? &page->candidates : &page->items;
    if (page->reach == REACH_GRANTS) {
        buffer_append(to, (struct bytes){candidate, sizeof *candidate});
        for (size_t i = 0; i < 2; i++)
            buffer_append(
                to, (struct bytes){page->names[i].way, candidate->sides[i].way_count * sizeof(struct directory_place)});
    }
    encode_audit_item(&(struct audit_item){.change = *change}, to);
}

/* --- the second check --- */

struct check {
    struct audit_page *page;
    const struct state *now;
    struct arena *arena;
    struct directory_place *way; /* the directories above the side that is being checked */
    size_t way_capacity;
    uint64_t steps;
};

static bool is_listable_now(struct check *check, const struct node *directory, uint32_t known)
{
    struct audit_name *name = &check->page->names[0];
    audit_name_of_node(name, check->now, directory);
    check->steps += name->way_count;
    return audit_way_is_listable(check->now, check->page->principal, name->way, name->way_count, known);
}

/* Returns the directory that is now at a path, or NULL. The path may be longer than state_find allows. */
static const struct node *directory_at(const struct state *now, struct bytes path)
{
    const char *at = path.at;
    const struct node *node = state_node(now, ROOT_ID);
    struct node_stat stat;
    for (size_t start = 1, len; start < path.len; start += len + 1) {
        const char *slash = memchr(at + start, '/', path.len - start);
        len = slash ? (size_t)(slash - at) - start : path.len - start;
        node = node_child(now, node, at + start, len);
        if (!node)
            return NULL;
        node_stat(node, &stat);
        if (stat.kind != KIND_DIRECTORY)
            return NULL;
    }
    return node;
}

/*
 * The present grants must allow the directory as it was, the directory as it is, and the directory that has taken its
 * path. For a directory that was deleted, its nearest remaining ancestor decides.
 */
static bool is_still_listable(struct check *check, const struct directory_place *way, size_t count, struct bytes path,
                              uint32_t known)
{
    const struct node *living = NULL;
    if (!audit_way_is_listable(check->now, check->page->principal, way, count, known))
        return false;
    for (size_t i = 0; i < count && !living; i++)
        living = state_node(check->now, way[i].id);
    const struct node *successor = directory_at(check->now, path);
    return living && is_listable_now(check, living, known) &&
           (!successor || successor == living || is_listable_now(check, successor, known));
}

/* `packed` is the side's way, which is not aligned. */
static bool is_still_visible(struct check *check, const struct audit_side *side, const uint8_t *packed,
                             struct bytes path, enum node_kind kind)
{
    const size_t count = side->way_count, own = kind == KIND_DIRECTORY ? 1 : 0;
    if (!audit_side_is_visible(side))
        return false;
    check->steps += count;
    check->way = mem_reserve(check->way, &check->way_capacity, count, sizeof *check->way);
    memcpy(check->way, packed, count * sizeof *check->way);
    const struct bytes above = {path.at,
                                (size_t)((const char *)memrchr(path.at, '/', path.len) - (const char *)path.at)};
    return (side->by_parent && is_still_listable(check, check->way + own, count - own, above, side->known)) ||
           (side->by_itself && is_still_listable(check, check->way, count, path, side->known));
}

/* Returns whether the znode exists, but none of its names is within the principal's grants. */
static bool has_left(struct check *check, uint64_t id)
{
    const struct node *name = state_node(check->now, id);
    const bool exists = name != NULL;
    for (; name; name = node_next_name(name), check->steps++)
        if (principal_reaches_name(check->now, check->page->principal, name))
            return false;
    return exists;
}

/* Removes the name that the principal may not see. Returns false if nothing of the change is left to show. */
static bool hide_sides(struct audit_change *change, const struct audit_side sides[2], bool sees_path, bool sees_to)
{
    if (!(sees_path && sides[0].matches) && !(sees_to && sides[1].matches))
        return false;
    if (change->to.len == 0 || (sees_path && sees_to))
        return true;
    /* A name that is exchanged with a hidden one still exists, and the other half of the exchange reports it. */
    if (sees_path ? change->exchange : change->event == AUDIT_LINKED)
        return false;
    change->event = sees_path && change->event == AUDIT_RENAMED ? AUDIT_DELETED : AUDIT_CREATED;
    change->path = sees_path ? change->path : change->to;
    change->to = (struct bytes){0};
    change->exchange = false;
    return true;
}

/* The history of a znode that has left the grants is hidden, except for the change that took its name away. */
static void check_next(struct check *check)
{
    struct audit_page *page = check->page;
    struct audit_candidate candidate;
    struct audit_item item;
    memcpy(&candidate, page->candidates.at + page->checked, sizeof candidate);
    const struct audit_side *sides = candidate.sides;
    const uint8_t *first = page->candidates.at + page->checked + sizeof candidate;
    const uint8_t *second = first + sides[0].way_count * sizeof(struct directory_place);
    const uint8_t *encoded = second + sides[1].way_count * sizeof(struct directory_place);
    struct bytes rest = {encoded, page->candidates.len - (size_t)(encoded - page->candidates.at)};
    arena_reset(check->arena);
    const int code = decode_audit_item(&rest, check->arena, &item);
    assert(code == ERR_OK); /* audit_add has encoded it. */
    page->checked = page->candidates.len - rest.len;
    struct audit_change *change = &item.change;
    const bool sees_path = is_still_visible(check, &sides[0], first, change->path, change->kind);
    const bool sees_to = is_still_visible(check, &sides[1], second, change->to, change->kind);
    if (hide_sides(change, sides, sees_path, sees_to) &&
        (change->event == AUDIT_DELETED || !has_left(check, candidate.id)))
        encode_audit_item(&item, &page->items);
}

void audit_check_some(struct audit_page *page, const struct state *now)
{
    enum { STEPS_OF_CANDIDATE = 16 }; /* for decoding and encoding */
    struct check check = {.page = page, .now = now, .arena = arena_new()};
    for (; page->checked < page->candidates.len && check.steps < CHECK_STEPS; check.steps += STEPS_OF_CANDIDATE)
        check_next(&check);
    arena_free(check.arena);
    free(check.way);
}
