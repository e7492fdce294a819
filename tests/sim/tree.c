/* Requests are chosen from the reference tree and not from a mount's view, so that they also reach znodes without a
 * subscriber. The tree may change before a request is applied. The request is then refused or has another effect. */
#include "tests/sim/tree.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/access/access.h"
#include "replica/state/apply/changes.h"
#include "replica/state/view.h"
#include "tests/sim/mount.h"

enum {
    NAMES_WANTED = 50, /* With more names than this, most requests are removals. */
    NAMES_MAX = 256,
    PLAN_OPS = 32,
    PLAN_TEXT_BYTES = 2048,
    LARGE_FILES = 12, /* Each has nearly LIMIT_DATA_BYTES. Only some runs have them. */
    USER_ID = 1000,
    GRANTS_WANTED = 3,
};

struct tree_work {
    uint32_t marks; /* made so far */
    bool has_large; /* The large files were seen. */
    uint64_t zxid;  /* the reference's position when `names` was filled */
    const struct node *names[NAMES_MAX];
    size_t count;
};

/* A request under construction, with the memory that it borrows. */
struct plan {
    struct mount *mount;
    struct cluster *cluster;
    const struct state *state;
    uint64_t principal; /* The request changes only what this principal may change. */
    uint64_t focus;
    struct request ops[PLAN_OPS];
    struct edit edits[PLAN_OPS][3];
    size_t count;
    char text[PLAN_TEXT_BYTES];
    size_t text_len;
};

struct tree_work *tree_work_new(void)
{
    return mem_new(sizeof(struct tree_work));
}

void tree_work_free(struct tree_work *work)
{
    free(work);
}

/* --- reading the tree --- */

uint32_t mark_read(const void *at, size_t len)
{
    const char *text = at;
    uint32_t number = 0;
    if (len < MARK_BYTES || text[0] != '~' || text[MARK_BYTES - 1] != '~')
        return 0;
    for (size_t i = 1; i < MARK_BYTES - 1; i++) {
        if (text[i] < '0' || text[i] > '9')
            return 0;
        number = number * 10 + (uint32_t)(text[i] - '0');
    }
    return number;
}

uint64_t tree_principal(const struct state *state, uint64_t key)
{
    uint8_t public_key[PRINCIPAL_KEY_BYTES];
    uint64_t principal;
    return state_principal_key(state, key, &principal, public_key) ? principal : PRINCIPAL_MOUNT;
}

bool tree_has(const struct state *state, uint64_t id)
{
    const struct node *node = state_entry(state, id);
    while (node && node_parent_id(node) != ROOT_ID)
        node = node_parent(state, node);
    return node && bytes_are(node_name(node), TREE_TOP);
}

/* Most large files are left alone, so that their directory stays large. */
static void collect(struct tree_work *work, const struct node *node)
{
    if (!node || work->count == NAMES_MAX ||
        (data_size(node_data(node)) > LIMIT_DATA_BYTES / 2 && node_own_id(node) % 6 != 0))
        return;
    work->names[work->count++] = node;
    for (const struct node *child = node_first_child(node); child; child = node_next_sibling(child))
        collect(work, child);
}

/* Returns the workload with the names of the present tree, of which /t is the first. */
static struct tree_work *look_at_tree(struct cluster *cluster)
{
    struct tree_work *work = cluster->tree;
    const struct state *state = check_state(cluster);
    int code;
    if (work->zxid != state_zxid(state)) {
        work->zxid = state_zxid(state);
        work->count = 0;
        collect(work, state_find(state, (struct where){ROOT_ID, bytes_of_text(TREE_TOP)}, &code));
    }
    return work;
}

static struct node_stat stat_of(const struct node *node)
{
    struct node_stat stat;
    node_stat(node, &stat);
    return stat;
}

enum wanted { ANY_DIRECTORY, ANY_FILE, ANY_BELOW_TOP, DIRECTORY_BELOW_TOP };

/* Returns a name of that sort which the principal may change, or /t if a few tries find none. */
static const struct node *choose(struct cluster *cluster, uint64_t principal, enum wanted wanted)
{
    const struct tree_work *work = look_at_tree(cluster);
    for (unsigned tries = 0; tries < 20; tries++) {
        const struct node *node = work->names[pick(cluster, work->count)];
        const bool fits = wanted == ANY_BELOW_TOP || node_has_names(node) != (wanted == ANY_FILE);
        if (fits && (wanted == ANY_DIRECTORY || node != work->names[0]) &&
            principal_grant(check_state(cluster), principal, node, true))
            return node;
    }
    return work->names[0];
}

uint64_t tree_any_id(struct cluster *cluster, bool directory)
{
    if (look_at_tree(cluster)->count == 0)
        return ROOT_ID;
    return stat_of(choose(cluster, PRINCIPAL_MOUNT, directory ? ANY_DIRECTORY : ANY_BELOW_TOP)).id;
}

/* --- the parts of a request --- */

static const struct node *any(struct plan *plan, enum wanted wanted)
{
    const struct node *node = choose(plan->cluster, plan->principal, wanted);
    for (unsigned tries = 0; plan->focus != 0 && node_parent_id(node) != plan->focus && tries < 16; tries++)
        node = choose(plan->cluster, plan->principal, wanted);
    return node;
}

static bool is_top(const struct node *node)
{
    return node_parent_id(node) == ROOT_ID;
}

/* Returns a new mark, as the last component of a path if `above` is not empty. */
static struct bytes new_mark(struct plan *plan, struct bytes above)
{
    char *at = plan->text + plan->text_len;
    const int len = snprintf(at, sizeof plan->text - plan->text_len, "%.*s%s~%06u~", (int)above.len,
                             (const char *)above.at, above.len ? "/" : "", ++plan->cluster->tree->marks);
    plan->text_len += (size_t)len;
    assert(plan->text_len < sizeof plan->text && plan->cluster->tree->marks < MARKS_MAX);
    return (struct bytes){at, (size_t)len};
}

static struct where new_name_in(struct plan *plan, struct where directory)
{
    return (struct where){directory.id, new_mark(plan, directory.path)};
}

static struct where by_id(const struct node *node)
{
    return (struct where){stat_of(node).id, {"", 0}};
}

static struct where by_name(const struct node *node)
{
    return (struct where){node_parent_id(node), node_name(node)};
}

static struct where new_name(struct plan *plan)
{
    return new_name_in(plan, by_id(any(plan, ANY_DIRECTORY)));
}

static struct request *add(struct plan *plan, enum op_kind kind)
{
    assert(plan->count < PLAN_OPS);
    plan->ops[plan->count] = (struct request){.kind = kind};
    return &plan->ops[plan->count++];
}

static uint32_t any_mode(struct plan *plan, bool directory)
{
    static const uint32_t directories[] = {0777, 0777, 0755, 0711, 0744, 0700}, files[] = {0666, 0644, 0600};
    return directory ? directories[pick(plan->cluster, 6)] : files[pick(plan->cluster, 3)];
}

static struct op_create *add_create(struct plan *plan, struct where at, enum node_kind kind)
{
    struct op_create *create = &add(plan, OP_CREATE)->create;
    *create = (struct op_create){.at = at, .kind = kind, .mode = kind == KIND_DIRECTORY ? 0777 : 0666};
    if (kind != KIND_DIRECTORY)
        create->data = new_mark(plan, (struct bytes){"", 0});
    return create;
}

/* Returns 0, or a time that a mount could have shown for a buffered write. */
static int64_t any_write_time(const struct plan *plan)
{
    const struct state *tree = mount_tree(plan->mount);
    if (chance(plan->cluster, 500))
        return 0;
    return state_date_ns(tree) - (int64_t)pick(plan->cluster, 3) * 1000000;
}

static void add_write(struct plan *plan, struct op_write write)
{
    write.mtime_ns = write.ctime_ns = any_write_time(plan);
    add(plan, OP_WRITE)->write = write;
}

/* Replaces the content with a mark and zeros. The entry stays small whatever the size. */
static void add_content(struct plan *plan, struct where at, uint64_t size)
{
    struct edit *edits = plan->edits[plan->count];
    edits[0] = (struct edit){.kind = EDIT_TRUNCATE};
    edits[1] = (struct edit){.kind = EDIT_PUT, .data = new_mark(plan, (struct bytes){"", 0})};
    edits[2] = (struct edit){.kind = EDIT_TRUNCATE, .offset = size};
    add_write(plan, (struct op_write){.at = at, .version = NO_VERSION_CHECK, .edits = edits, .count = 3});
}

static uint64_t any_size(struct plan *plan)
{
    return MARK_BYTES + pick(plan->cluster, chance(plan->cluster, 300) ? 60 * KIB : 2 * KIB);
}

static void add_rename(struct plan *plan, struct where from, struct where to, enum rename_flag flag)
{
    add(plan, OP_RENAME)->rename = (struct op_rename){.from = from, .to = to, .flag = flag};
}

/* --- requests --- */

static void make_file(struct plan *plan)
{
    const struct where at = new_name(plan);
    add_create(plan, at, KIND_FILE)->mode = any_mode(plan, false);
    if (chance(plan->cluster, 500))
        add_content(plan, at, any_size(plan));
}

static void make_directory(struct plan *plan)
{
    add_create(plan, new_name(plan), KIND_DIRECTORY);
}

/* Creates a znode with a lifetime, or a znode of a rare kind. */
static void make_special(struct plan *plan)
{
    const uint64_t sort = pick(plan->cluster, 6);
    struct op_create *create = add_create(plan, new_name(plan),
                                          sort == 0   ? KIND_DIRECTORY
                                          : sort == 1 ? KIND_SYMLINK
                                                      : KIND_FILE);
    create->lifetime.container = sort == 0;
    create->lifetime.ephemeral = sort == 2;
    create->lifetime.ttl_ms = sort == 3 ? pick_between(plan->cluster, 100, 3000) : 0;
    create->lifetime.sequential = sort == 4;
    create->lifetime.sequence_at = sort == 4 ? MARK_BYTES : 0;
    create->unborn = sort == 5;
    if (create->unborn)
        create->data.len = 0;
}

static void write_file(struct plan *plan)
{
    const struct node *file = any(plan, ANY_FILE);
    const uint64_t size = stat_of(file).size;
    struct edit *edit = plan->edits[plan->count];
    if (chance(plan->cluster, 250) && size < 64 * KIB && !is_top(file)) {
        add_content(plan, by_id(file), any_size(plan));
        return;
    }
    *edit = (struct edit){.kind = chance(plan->cluster, 500) ? EDIT_APPEND : EDIT_PUT};
    edit->data = edit->kind == EDIT_PUT ? new_mark(plan, (struct bytes){"", 0}) : bytes_of_text("more");
    add_write(plan, (struct op_write){.at = chance(plan->cluster, 500) ? by_id(file) : by_name(file),
                                      .version = stat_of(file).version,
                                      .edits = edit,
                                      .count = 1});
}

static void remove_name(struct plan *plan)
{
    const struct node *node = any(plan, ANY_BELOW_TOP);
    while (node_first_child(node))
        node = node_first_child(node);
    if (!is_top(node))
        add(plan, OP_DELETE)->delete = (struct op_delete){
            .at = chance(plan->cluster, 100) ? by_id(node) : by_name(node), .version = NO_VERSION_CHECK};
}

/* Moves a name to a new one, over another one, or exchanges the two. */
static void move(struct plan *plan)
{
    const struct node *from = any(plan, chance(plan->cluster, 300) ? DIRECTORY_BELOW_TOP : ANY_BELOW_TOP);
    const struct node *other = any(plan, ANY_BELOW_TOP);
    const uint64_t sort = pick(plan->cluster, 4);
    if (is_top(from) || is_top(other))
        return;
    add_rename(plan, by_name(from), sort < 2 ? new_name(plan) : by_name(other), sort == 3 ? RENAME_SWAP : RENAME_PLAIN);
}

static void link_file(struct plan *plan)
{
    const struct where of = by_id(any(plan, ANY_FILE)), directory = by_id(any(plan, ANY_DIRECTORY));
    const uint64_t count = plan->count == 0 && chance(plan->cluster, 200) ? 8 : 1;
    for (uint64_t i = 0; i < count; i++)
        add(plan, OP_LINK)->link = (struct op_link){of, new_name_in(plan, directory)};
}

static void set_attributes(struct plan *plan)
{
    const struct node *node = any(plan, chance(plan->cluster, 500) ? DIRECTORY_BELOW_TOP : ANY_FILE);
    struct op_set_attr attr = {.at = by_id(node), .aversion = stat_of(node).aversion, .mask = ATTR_MODE};
    attr.mode = any_mode(plan, node_has_names(node));
    attr.uid = chance(plan->cluster, 500) ? USER_ID : 0;
    attr.mask |= chance(plan->cluster, 200) ? ATTR_UID : 0;
    if (chance(plan->cluster, 200))
        add(plan, OP_SET_XATTR)->xattr = (struct op_xattr){
            .at = attr.at, .name = bytes_of_text("user.note"), .value = {&plan->cluster->now_us, sizeof(uint64_t)}};
    else if (!is_top(node))
        add(plan, OP_SET_ATTR)->set_attr = attr;
}

/* Builds a directory and renames it into a place that mounts keep, as a new configuration is deployed. */
static void deploy(struct plan *plan)
{
    static const char *const places[] = {TREE_CONF, TREE_SITE, TREE_CONF "/" TREE_CONF};
    const struct where top = by_id(plan->cluster->tree->names[0]);
    const struct where place = {top.id, bytes_of_text(places[pick(plan->cluster, 3)])};
    const struct node *other = any(plan, DIRECTORY_BELOW_TOP);
    struct where from = by_name(other);
    int code;
    if (is_top(other) || chance(plan->cluster, 300)) {
        from = new_name(plan);
        add_create(plan, from, KIND_DIRECTORY);
        add_create(plan, new_name_in(plan, from), KIND_FILE);
    }
    add_rename(plan, from, place, state_find(plan->state, place, &code) ? RENAME_SWAP : RENAME_PLAIN);
}

static void plan_one(struct plan *plan)
{
    static void (*const kinds[])(struct plan *) = {make_file,    make_file,   make_directory, make_directory,
                                                   make_special, link_file,   write_file,     write_file,
                                                   write_file,   move,        move,           move,
                                                   deploy,       remove_name, set_attributes, set_attributes};
    const bool crowded = plan->cluster->tree->count > NAMES_WANTED && chance(plan->cluster, 500);
    (crowded ? remove_name : kinds[pick(plan->cluster, sizeof kinds / sizeof *kinds)])(plan);
}

static void make_large(struct plan *plan)
{
    const struct where directory = {stat_of(plan->cluster->tree->names[0]).id, bytes_of_text("large")};
    int code;
    plan->cluster->tree->has_large = state_find(plan->state, directory, &code);
    if (plan->cluster->tree->has_large)
        return;
    add_create(plan, directory, KIND_DIRECTORY);
    for (unsigned i = 0; i < LARGE_FILES; i++) {
        const struct where at = new_name_in(plan, directory);
        add_create(plan, at, KIND_FILE);
        add_content(plan, at, LIMIT_DATA_BYTES - KIB);
    }
}

/* --- grants --- */

static struct bytes principal_name(enum tree_key key)
{
    return bytes_of_text(key == KEY_CREW ? "crew" : key == KEY_USER ? "user" : "team");
}

void tree_grant(struct mount *mount, struct op op, enum tree_key key, struct op_grant grant)
{
    const uint8_t public_key[PRINCIPAL_KEY_BYTES] = {(uint8_t)key};
    grant.name = principal_name(key);
    if (tree_principal(check_state(mount->cluster), key) == PRINCIPAL_MOUNT)
        grant.key = (struct bytes){public_key, sizeof public_key};
    work_submit(mount, op, &(struct request){.kind = OP_GRANT, .grant = grant});
}

/* Grants a principal a directory if it has none. Now and then it adds or revokes a further grant. */
static void tend_grants(struct plan *plan, enum tree_key key)
{
    const uint64_t principal = tree_principal(plan->state, key);
    const struct node *root = state_node(plan->state, ROOT_ID), *last = NULL, *granted;
    const struct op op = {.type = DO_GRANT};
    uint32_t count = 0;
    for (uint32_t index = 0; (granted = principal_next_grant(plan->state, principal, root, &index)); count++)
        last = granted;
    if (count > 0 && !chance(plan->cluster, 50))
        return;
    if (count >= GRANTS_WANTED) {
        work_submit(plan->mount, op,
                    &(struct request){.kind = OP_REVOKE, .revoke = {principal_name(key), by_id(last)}});
        return;
    }
    struct op_grant grant = {.at = by_id(any(plan, DIRECTORY_BELOW_TOP)), .write = chance(plan->cluster, 800)};
    grant.fixed = key == KEY_USER;
    grant.uid = grant.gid = grant.fixed ? USER_ID : 0;
    tree_grant(plan->mount, op, key, grant);
}

/* --- a turn --- */

void tree_turn(struct mount *mount, uint64_t focus)
{
    struct cluster *cluster = mount->cluster;
    const struct tree_work *work = look_at_tree(cluster);
    struct plan plan = {.mount = mount, .cluster = cluster, .state = check_state(cluster), .focus = focus};
    if (chance(cluster, 900))
        plan.principal = tree_principal(plan.state, mount->key_name);
    if (work->count > 4 && mount->index == 0 && !cluster->options.grants) {
        tend_grants(&plan, KEY_CREW);
        tend_grants(&plan, KEY_USER);
    }
    if (work->count == 0) /* The number distinguishes the request from an earlier one that was lost. */
        add_create(&plan, (struct where){ROOT_ID, bytes_of_text(TREE_TOP)}, KIND_DIRECTORY)->gid =
            (uint32_t)check_next_uid(cluster);
    else if (cluster->large_files && !work->has_large && mount->index == 0)
        make_large(&plan);
    else
        plan_one(&plan);
    while (work->count > 0 && plan.count < 10 && chance(cluster, 200))
        plan_one(&plan);
    const struct request multi = {.kind = OP_MULTI, .multi = {plan.ops, plan.count}};
    if (plan.count > 0)
        work_submit(mount, (struct op){.type = DO_TREE}, plan.count == 1 ? plan.ops : &multi);
}

static uint64_t large_bytes_in(const struct node *directory)
{
    uint64_t bytes = 0;
    for (const struct node *name = node_first_child(directory); name; name = node_next_sibling(name))
        bytes += node_is_large_file(name) ? data_size(node_data(name)) : 0;
    return bytes;
}

void tree_note_sizes(struct cluster *cluster, const struct changes *changes)
{
    const struct state *state = check_state(cluster);
    for (size_t i = 0; i < changes->count && !cluster->had_large_directory; i++) {
        const struct node *name = change_is_of_tree(&changes->list[i]) ? state_node(state, changes->list[i].id) : NULL;
        for (; name && node_is_large_file(name); name = node_next_name(name))
            cluster->had_large_directory |= large_bytes_in(node_parent(state, name)) > LIMIT_LISTED_CONTENT_BYTES;
    }
}
