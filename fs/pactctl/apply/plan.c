/* Compares the two trees. Each wanted name first looks for a znode that it can keep. What is not kept is deleted or
 * created. */
#include "fs/pactctl/apply/plan.h"

#include <elf.h>
#include <sys/stat.h>
#include <uthash.h>

#include "proto/base/memory.h"
#include "replica/state/base/hash.h"

enum fate {
    FATE_NEW,     /* The name is created, after the present znode is deleted. */
    FATE_KEPT,    /* The name keeps its znode. */
    FATE_SKIPPED, /* An ephemeral znode has the name, or that of a directory above. */
};

/* What is known of one wanted name. */
struct match {
    const struct tar_znode *content; /* the first name of the wanted file */
    const struct node *present;      /* the znode that has the name now, or NULL */
    enum fate fate;
    unsigned parts;
    bool is_private;
    uint32_t mode, gid;        /* Of a directory: the mode and the group that it will have. */
    const struct node *keeper; /* Only for a first name: the znode that is kept for all names of the file. */
    uint64_t id;               /* of `present`, if this name is the first to keep that znode; otherwise 0 */
    UT_hash_handle hh;
};

struct comparison {
    const struct plan_sides *sides;
    struct plan *plan;
    struct match *matches; /* in the order of the wanted names */
    struct match *by_id;
};

static struct node_stat stat_of_node(const struct node *node)
{
    struct node_stat stat;
    node_stat(node, &stat);
    return stat;
}

static bool belongs_to_session(const struct node *node)
{
    const struct node_stat stat = stat_of_node(node);
    return stat.ephemeral_owner != 0 || stat.unborn_of != 0;
}

/* --- one znode --- */

static bool has_content(const struct node *node, struct bytes wanted)
{
    uint8_t block[LIMIT_BLOCK_BYTES];
    if (data_size(node_data(node)) != wanted.len)
        return false;
    for (size_t at = 0; at < wanted.len; at += sizeof block)
        if (memcmp(block, (const uint8_t *)wanted.at + at, data_read(node_data(node), at, block, sizeof block)) != 0)
            return false;
    return true;
}

static bool has_xattrs(const struct node *node, const struct tar_znode *wanted)
{
    struct bytes name, value;
    for (size_t i = 0; i < wanted->xattr_count; i++)
        if (!node_xattr(node, bytes_of_text(wanted->xattrs[i].name), &value) ||
            !bytes_equal(value, wanted->xattrs[i].value))
            return false;
    return !node_xattr_at(node, wanted->xattr_count, &name, &value);
}

/* The mode of a local directory itself says nothing about its content: it is often a private temporary one. */
static unsigned differing_parts(const struct node *node, const struct tar_znode *wanted)
{
    const struct node_stat is = stat_of_node(node), *should = &wanted->stat;
    unsigned parts = 0;
    if (!(wanted->is_plain && is.kind == KIND_DIRECTORY) && !has_content(node, wanted->data))
        parts |= PART_CONTENT;
    if (is.mode != should->mode && is.kind != KIND_SYMLINK && !(wanted->is_plain && *wanted->path == '\0'))
        parts |= PART_MODE;
    if (wanted->is_plain)
        return parts;
    parts |= is.no_data != should->no_data ? PART_CONTENT : 0;
    parts |= is.uid != should->uid || is.gid != should->gid ? PART_OWNER : 0;
    parts |= has_xattrs(node, wanted) ? 0 : PART_XATTRS;
    parts |= bytes_equal(node_acl(node), wanted->acl) ? 0 : PART_ACL;
    parts |= bytes_equal(node_policy(node), wanted->policy) ? 0 : PART_POLICY;
    return parts | (is.max_bytes != should->max_bytes || is.max_nodes != should->max_nodes ? PART_QUOTA : 0);
}

bool plan_is_program(const struct node *node)
{
    char magic[SELFMAG];
    return stat_of_node(node).kind == KIND_FILE && data_size(node_data(node)) >= SELFMAG &&
           data_read(node_data(node), 0, magic, SELFMAG) == SELFMAG && memcmp(magic, ELFMAG, SELFMAG) == 0;
}

/* A znode cannot change its kind, and a symlink cannot change its target. Each name of a program is replaced alone. */
static bool can_become(const struct node *node, const struct tar_znode *wanted)
{
    const struct bytes name = bytes_of_text(SPECIAL_XATTR);
    const struct tar_xattr *special = tar_xattr_named(wanted, name);
    struct bytes value;
    if (node_xattr(node, name, &value) ? special == NULL || !bytes_equal(value, special->value) : special != NULL)
        return false;
    const bool is_fixed = wanted->stat.kind == KIND_SYMLINK || (stat_of_node(node).names > 1 && plan_is_program(node));
    return stat_of_node(node).kind == wanted->stat.kind && (!is_fixed || has_content(node, wanted->data));
}

/* --- matching --- */

static struct match *match_of(const struct comparison *comparison, const struct tar_znode *znode)
{
    return &comparison->matches[znode - comparison->sides->wanted->list];
}

static bool keeps_others_out(const struct node_stat *stat)
{
    return stat->kind != KIND_SYMLINK && !(stat->mode & (stat->kind == KIND_DIRECTORY ? S_IXOTH : S_IROTH));
}

static bool is_private(const struct state *state, const struct node *node)
{
    for (; node != NULL; node = node_parent(state, node)) {
        const struct node_stat stat = stat_of_node(node);
        if (keeps_others_out(&stat))
            return true;
    }
    return false;
}

/* A directory with the set-group-ID bit passes on its group and that bit. It keeps the bit, as it does under chmod 755.
 */
static void inherit_group(const struct match *parent, struct match *match, struct tar_znode *znode)
{
    const bool is_directory = znode->stat.kind == KIND_DIRECTORY;
    const struct node_stat is = match->present != NULL ? stat_of_node(match->present) : (struct node_stat){0};
    const bool stays = is_directory && is.kind == KIND_DIRECTORY;
    if (znode->is_plain && (parent->mode & S_ISGID))
        znode->stat.gid = parent->gid;
    if (znode->is_plain && is_directory)
        znode->stat.mode |= (stays ? is.mode : parent->mode) & S_ISGID;
    const bool keeps_mode = stays && znode->is_plain && *znode->path == '\0';
    match->mode = keeps_mode ? is.mode : znode->stat.mode;
    match->gid = stays ? is.gid : znode->stat.gid;
    match->is_private = parent->is_private || (!keeps_mode && keeps_others_out(&znode->stat));
}

static void find_present(const struct comparison *comparison, struct tar_znode *znode)
{
    const struct plan_sides *sides = comparison->sides;
    struct match *match = match_of(comparison, znode);
    struct match above = {0};
    const struct match *parent = &above;
    if (sides->above != NULL)
        above = (struct match){
            .mode = sides->above->mode, .gid = sides->above->gid, .is_private = keeps_others_out(sides->above)};
    match->content = tar_first_name(sides->wanted, znode);
    if (*znode->path == '\0') {
        match->present = sides->top;
    } else {
        const char *slash = strrchr(znode->path, '/'), *name = slash != NULL ? slash + 1 : znode->path;
        const size_t len = slash != NULL ? (size_t)(slash - znode->path) : 0;
        parent = match_of(comparison, tar_find(sides->wanted, znode->path, len));
        if (parent->fate == FATE_SKIPPED)
            match->fate = FATE_SKIPPED;
        else if (parent->present != NULL && stat_of_node(parent->present).kind == KIND_DIRECTORY)
            match->present = node_child(sides->state, parent->present, name, strlen(name));
    }
    inherit_group(parent, match, znode);
    match->is_private |= is_private(sides->state, match->present);
    if (match->present != NULL && stat_of_node(match->present).ephemeral_owner != 0) {
        if (!sides->is_quiet)
            fail("warning: %s is ephemeral, and is left alone", znode->place);
        match->fate = FATE_SKIPPED;
    }
    if (match->present != NULL && !belongs_to_session(match->present) && can_become(match->present, match->content))
        match->parts = differing_parts(match->present, match->content);
    else
        match->present = NULL;
}

/* Two names of one present file both keep it only if they want the same of it. */
static void try_to_keep(struct comparison *comparison, struct match *match)
{
    struct match *first = match_of(comparison, match->content), *rival;
    const uint64_t id = stat_of_node(match->present).id;
    HASH_FIND(hh, comparison->by_id, &id, sizeof id, rival);
    if (rival != NULL) {
        const struct tar_znode *own = match->content, *other = rival->content;
        if (own == other ||
            (own->is_plain && own->stat.mode == other->stat.mode && bytes_equal(own->data, other->data)))
            match->fate = FATE_KEPT;
    } else if (first->keeper == NULL) {
        first->keeper = match->present;
        match->fate = FATE_KEPT;
        match->id = id;
        HASH_ADD(hh, comparison->by_id, id, sizeof match->id, match);
    }
}

/* A name that needs no change has the first claim to a file with several names. */
static void match_names(struct comparison *comparison)
{
    const struct tar *wanted = comparison->sides->wanted;
    for (size_t i = 0; i < wanted->count; i++)
        find_present(comparison, &wanted->list[i]);
    for (int changed = 0; changed <= 1; changed++)
        for (struct match *match = comparison->matches; match < comparison->matches + wanted->count; match++)
            if (match->present != NULL && (match->parts != 0) == changed)
                try_to_keep(comparison, match);
    HASH_CLEAR(hh, comparison->by_id);
}

/* --- the items --- */

static void add_plan_item(struct plan *plan, const char *path, struct plan_item item)
{
    item.path = mem_text(path);
    const uint64_t id = hash_bytes(path, strlen(path), item.parts << 2 | item.action);
    plan->id +=
        item.wanted != NULL ? hash_bytes(item.wanted->data.at, item.wanted->data.len, id + item.wanted->stat.mode) : id;
    plan->items = mem_reserve(plan->items, &plan->capacity, plan->count + 1, sizeof *plan->items);
    plan->items[plan->count++] = item;
}

static void note_read(struct plan *plan, const struct node *node, bool with_names)
{
    const struct node_stat stat = stat_of_node(node);
    const size_t len = plan->condition.unchanged.len;
    plan->read = mem_reserve(plan->read, &plan->read_room, len + sizeof stat.id, 1);
    le_put(plan->read + len, stat.id | (with_names ? CHECK_NAMES : 0), sizeof stat.id);
    plan->condition.unchanged = (struct bytes){plan->read, len + sizeof stat.id};
    plan->id += hash_mix(hash_mix(stat.id) + stat.change_zxid);
}

static const char *below_top(const struct plan_sides *sides, const char *path)
{
    const char *below = path + strlen(sides->path);
    return below + (*below == '/');
}

static const struct match *match_at(const struct comparison *comparison, const char *path)
{
    const char *below = below_top(comparison->sides, path);
    const struct tar_znode *znode = tar_find(comparison->sides->wanted, below, strlen(below));
    return znode != NULL ? match_of(comparison, znode) : NULL;
}

static bool may_delete_unwanted(const struct plan_sides *sides, const struct node *node, const char *path)
{
    return sides->deletes && (sides->exclusions == NULL || !is_excluded(sides->exclusions, below_top(sides, path),
                                                                        stat_of_node(node).kind == KIND_DIRECTORY));
}

/* Sets *stays if the name is not deleted. The limit of a path bounds the recursion. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static int add_deletions(const struct comparison *comparison, const struct node *node, const char *path, bool *stays)
{
    const struct match *match = match_at(comparison, path);
    if (belongs_to_session(node) || (match == NULL && !may_delete_unwanted(comparison->sides, node, path))) {
        *stays = true;
        return EXIT_DONE;
    }
    int code = strlen(path + 1) > LIMIT_PATH_BYTES ? fail("a path has more than %u bytes: %s", LIMIT_PATH_BYTES, path)
                                                   : EXIT_DONE;
    bool has_rest = false;
    note_read(comparison->plan, node, comparison->sides->deletes);
    for (const struct node *child = node_first_child(node); child != NULL && code == EXIT_DONE;
         child = node_next_sibling(child)) {
        char *below = mem_format("%s/%s", path[1] != '\0' ? path : "", (const char *)node_name(child).at);
        code = add_deletions(comparison, child, below, &has_rest);
        free(below);
    }
    if (code == EXIT_DONE && has_rest && match != NULL && match->fate == FATE_NEW)
        return fail("%s: a file cannot replace this directory, which %s", path,
                    comparison->sides->deletes ? "has znodes that are left alone"
                                               : "is not empty; --delete allows that");
    if (has_rest || (match != NULL && match->fate == FATE_KEPT))
        *stays = true;
    else
        add_plan_item(comparison->plan, path,
                      (struct plan_item){.action = PLAN_DELETE,
                                         .present = node,
                                         .is_private = is_private(comparison->sides->state, node)});
    return code;
}

static void add_wanted(const struct comparison *comparison, const struct tar_znode *znode)
{
    const struct match *match = match_of(comparison, znode), *first = match_of(comparison, match->content);
    const bool has_file = first->keeper != NULL || (first != match && first->fate == FATE_NEW);
    struct plan_item item = {.present = first->keeper, .wanted = match->content, .is_private = match->is_private};
    if (match->fate == FATE_NEW) {
        item.action = has_file ? PLAN_LINK : PLAN_CREATE;
    } else if (match->id != 0 && match->parts != 0) {
        item.action = PLAN_CHANGE;
        item.parts = match->parts;
    } else {
        return;
    }
    add_plan_item(comparison->plan, znode->place, item);
}

int plan_make(const struct plan_sides *sides, struct plan *plan)
{
    struct comparison comparison = {
        .sides = sides, .plan = plan, .matches = mem_new((sides->wanted->count + 1) * sizeof(struct match))};
    bool stays = false;
    if (sides->top != NULL)
        plan->condition = (struct op_check){.at = where_of(sides->path),
                                            .version = NO_VERSION_CHECK,
                                            .expect_id = stat_of_node(sides->top).id,
                                            .since_zxid = state_zxid(sides->state)};
    match_names(&comparison);
    const int code = sides->top != NULL ? add_deletions(&comparison, sides->top, sides->path, &stays) : EXIT_DONE;
    for (size_t i = 0; i < sides->wanted->count; i++)
        add_wanted(&comparison, &sides->wanted->list[i]);
    free(comparison.matches);
    return code;
}

void plan_free(struct plan *plan)
{
    for (size_t i = 0; i < plan->count; i++)
        free(plan->items[i].path);
    free(plan->items);
    free(plan->read);
    *plan = (struct plan){0};
}
