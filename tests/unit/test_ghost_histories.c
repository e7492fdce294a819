/* The order in which changes are announced: random histories of a small tree, announced by a kernel that is sometimes
 * slow and sometimes stuck, and followed by a watcher: what it has been told must make a tree at every step, and the
 * tree as it is in the end. */
#include <assert.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "fs/mount/events/ghost_queue.h"
#include "tests/support/seed.h"

enum { NODES = 4000, NAMES = 5, DEPTH = 6, LIVE = 60, TAKEN = 6 };

/* A name: of a znode of its own, or a further one of a file. */
struct model_node {
    bool alive;
    uint64_t znode;
    bool lost; /* told: its name was made anew before it was told where it went */
    enum node_kind kind;
    uint64_t parent;
    int name;
    unsigned version, attributes; /* of the znode with this id */
};

struct model {
    uint64_t random, now_ns;
    struct model_node now[NODES], told[NODES];
    uint64_t next, first; /* ids: the next one; all below `first` are dead */
    unsigned alive;
    struct ghost_queue *queue;
    struct ghost_job *taken[TAKEN];
    unsigned done, circles;
    bool exact; /* nothing may be left out or given another form */
    bool once;  /* A node or a name changes again only after its last change was announced, so nothing can merge. */
    bool both;  /* half of it is done through this mount: of the order only what is told last of a name counts */
    bool has[NODES][NAMES];
    /* Of each directory, what happened in it and was not told yet; only if exact. */
    struct step {
        enum ghost_kind kind;
        uint64_t id;
    } * steps[NODES];
    size_t steps_first[NODES], steps_count[NODES];
};

static uint64_t parent_now(void *arg, uint64_t id)
{
    const struct model *m = arg;
    return m->now[id].alive ? m->now[id].parent : 0;
}

static uint64_t draw(struct model *m, uint64_t below)
{
    m->random ^= m->random << 13;
    m->random ^= m->random >> 7;
    m->random ^= m->random << 17;
    return m->random % below;
}

static const char *const NAME[NAMES] = {"a", "b", "c", "d", "e"};

static int name_of(const char *name)
{
    return name[0] - 'a';
}

static uint64_t at(const struct model *m, const struct model_node *tree, uint64_t parent, int name)
{
    for (uint64_t id = 2; id < m->next; id++)
        if (tree[id].alive && tree[id].parent == parent && tree[id].name == name)
            return id;
    return 0;
}

static bool has_children(const struct model *m, const struct model_node *tree, uint64_t id)
{
    for (int name = 0; name < NAMES; name++)
        if (at(m, tree, id, name))
            return true;
    return false;
}

static int depth(const struct model *m, uint64_t id)
{
    int d = 0;
    for (; id != 1; id = m->now[id].parent)
        d++;
    return d;
}

static bool below(const struct model_node *tree, uint64_t id, uint64_t ancestor)
{
    for (; id > 1; id = tree[id].parent)
        if (id == ancestor)
            return true;
    return ancestor == 1;
}

static uint64_t some(struct model *m, bool directory)
{
    for (int tries = 0; tries < 300; tries++) {
        uint64_t id = 1 + draw(m, m->next - 1);
        if (m->now[id].alive && (!directory || m->now[id].kind == KIND_DIRECTORY))
            return id;
    }
    return 1;
}

static bool is_settled(const struct model *m, uint64_t id)
{
    const struct model_node *now = &m->now[id], *told = &m->told[id];
    return !m->once || (told->alive && told->parent == now->parent && told->name == now->name);
}

static bool is_slot_settled(const struct model *m, uint64_t parent, int name)
{
    return !m->once || at(m, m->told, parent, name) == at(m, m->now, parent, name);
}

static void note_step(struct model *m, uint64_t directory, enum ghost_kind kind, uint64_t id)
{
    if (!m->exact)
        return;
    size_t count = m->steps_count[directory]++;
    if ((count & (count + 1)) == 0)
        m->steps[directory] = realloc(m->steps[directory], (count + 1) * 2 * sizeof **m->steps);
    assert_non_null(m->steps[directory]);
    m->steps[directory][count] = (struct step){kind, id};
}

static void tell_step(struct model *m, uint64_t directory, enum ghost_kind kind, uint64_t id)
{
    if (!m->exact)
        return;
    assert_true(m->steps_first[directory] < m->steps_count[directory]);
    const struct step *step = &m->steps[directory][m->steps_first[directory]++];
    assert_int_equal(step->kind, kind);
    assert_int_equal(step->id, id);
}

static struct ghost_change about(const struct model *m, enum ghost_kind kind, uint64_t id)
{
    const struct model_node *node = &m->now[id];
    return (struct ghost_change){.kind = kind,
                                 .node_kind = node->kind,
                                 .id = node->znode,
                                 .name_id = node->znode == id ? 0 : id,
                                 .parent = node->parent,
                                 .name = NAME[node->name]};
}

static bool has_another_name(const struct model *m, uint64_t id)
{
    for (uint64_t other = 2; id && other < m->next; other++)
        if (other != id && m->now[other].alive && m->now[other].znode == m->now[id].znode)
            return true;
    return false;
}

static void set_other(const struct model *m, struct ghost_change *change, uint64_t id)
{
    change->other = m->now[id].znode;
    change->other_name_id = m->now[id].znode == id ? 0 : id;
    change->other_kind = m->now[id].kind;
}

/* The name that a change is about. */
static uint64_t name_in(const struct ghost_change *c)
{
    return c->name_id ? c->name_id : c->id;
}

static uint64_t other_in(const struct ghost_change *c)
{
    return c->other_name_id ? c->other_name_id : c->other;
}

static void tell_names(struct model *m, const struct ghost_change *c)
{
    if (c->kind == GHOST_CREATE || c->kind == GHOST_DELETE)
        m->has[c->parent][name_of(c->name)] = c->kind == GHOST_CREATE;
    if (c->kind != GHOST_RENAME && c->kind != GHOST_EXCHANGE)
        return;
    if (c->parent)
        m->has[c->parent][name_of(c->name)] = c->kind == GHOST_EXCHANGE;
    m->has[c->to_parent][name_of(c->to_name)] = true;
}

/* One that is done through this mount is told at once. */
static void changed(struct model *m, const struct ghost_change *change)
{
    if (m->both && draw(m, 2)) {
        tell_names(m, change);
        ghost_queue_overtake(m->queue, change);
        return;
    }
    ghost_queue_push(m->queue, change);
}

static void make(struct model *m, uint64_t file)
{
    uint64_t parent = some(m, true);
    int name = (int)draw(m, NAMES);
    if (m->next == NODES || m->alive == LIVE || depth(m, parent) == DEPTH || at(m, m->now, parent, name))
        return;
    if (!is_slot_settled(m, parent, name))
        return;
    uint64_t id = m->next++;
    enum node_kind kind = !file && draw(m, 2) ? KIND_DIRECTORY : KIND_FILE;
    m->now[id] =
        (struct model_node){.alive = true, .znode = file ? file : id, .kind = kind, .parent = parent, .name = name};
    m->alive++;
    struct ghost_change change = about(m, GHOST_CREATE, id);
    note_step(m, parent, GHOST_CREATE, id);
    changed(m, &change);
}

static void do_create(struct model *m)
{
    make(m, 0);
}

static void do_link(struct model *m)
{
    uint64_t id = some(m, false);
    if (m->now[id].kind == KIND_FILE)
        make(m, m->now[id].znode);
}

static void do_delete(struct model *m)
{
    uint64_t id = some(m, false);
    if (id == 1 || has_children(m, m->now, id) || !is_settled(m, id))
        return;
    struct ghost_change change = about(m, GHOST_DELETE, id);
    change.linked = has_another_name(m, id);
    m->now[id].alive = false;
    m->alive--;
    note_step(m, change.parent, GHOST_DELETE, id);
    changed(m, &change);
}

static void do_rename(struct model *m)
{
    uint64_t id = some(m, false), to = some(m, true);
    int name = (int)draw(m, NAMES);
    uint64_t other = at(m, m->now, to, name);
    if (id == 1 || (other && m->now[other].znode == m->now[id].znode) || below(m->now, to, id) || depth(m, to) >= DEPTH)
        return;
    if (other && (m->now[other].kind != m->now[id].kind || has_children(m, m->now, other)))
        return;
    if (!is_settled(m, id) || !is_slot_settled(m, to, name))
        return;
    /* A difference announces the replacement of a directory as two changes. */
    if (m->once && other && m->now[other].kind == KIND_DIRECTORY)
        return;
    struct ghost_change change = about(m, GHOST_RENAME, id);
    change.to_parent = to;
    change.to_name = NAME[name];
    set_other(m, &change, other);
    change.linked = has_another_name(m, other);
    if (other) {
        m->now[other].alive = false;
        m->alive--;
    }
    m->now[id].parent = to;
    m->now[id].name = name;
    note_step(m, change.parent, GHOST_RENAME, id);
    if (to != change.parent)
        note_step(m, to, GHOST_RENAME, id);
    changed(m, &change);
}

static void do_exchange(struct model *m)
{
    uint64_t a = some(m, false), b = some(m, false);
    if (a == 1 || b == 1 || m->now[a].znode == m->now[b].znode || below(m->now, a, b) || below(m->now, b, a))
        return;
    if (m->once) /* An exchange is a cycle of two moves. */
        return;
    struct ghost_change change = about(m, GHOST_EXCHANGE, a);
    struct model_node was = m->now[a];
    change.to_parent = m->now[b].parent;
    change.to_name = NAME[m->now[b].name];
    set_other(m, &change, b);
    m->now[a].parent = m->now[b].parent;
    m->now[a].name = m->now[b].name;
    m->now[b].parent = was.parent;
    m->now[b].name = was.name;
    note_step(m, change.parent, GHOST_EXCHANGE, a);
    if (change.to_parent != change.parent)
        note_step(m, change.to_parent, GHOST_EXCHANGE, a);
    changed(m, &change);
}

/* By the oldest name. */
static void do_content(struct model *m)
{
    uint64_t id = some(m, false), znode = m->now[id].znode;
    for (uint64_t older = znode; older < id; older++)
        if (m->now[older].alive && m->now[older].znode == znode)
            id = older;
    bool data = m->now[id].kind == KIND_FILE && draw(m, 2);
    if (id == 1)
        return;
    struct ghost_change change = about(m, data ? GHOST_DATA : GHOST_ATTR, id);
    if (data)
        m->now[znode].version++;
    else
        m->now[znode].attributes++;
    change.own = data && draw(m, 2); /* it may rest, but nothing passes it */
    ghost_queue_push(m->queue, &change);
}

/* --- what the watcher is told --- */

/* Of a file that gets a name or loses one of several its watchers are told as well. */
static void tell_links(struct model *m, uint64_t znode)
{
    m->told[znode].version = m->now[znode].version;
    m->told[znode].attributes = m->now[znode].attributes;
}

static void tell_content(struct model *m, uint64_t id, bool data)
{
    if (data)
        m->told[id].version = m->now[id].version;
    else
        m->told[id].attributes = m->now[id].attributes;
}

/* The slot must be free, or hold `other`, which goes. Where moves form a circle the watcher sees a name made anew;
 * the directory it has lost sight of comes back with a name. */
static void tell_slot(struct model *m, uint64_t parent, int name, uint64_t other)
{
    uint64_t holder = at(m, m->told, parent, name);
    assert_true(m->told[parent].alive || m->told[parent].lost);
    if (holder != other) {
        assert_false(m->exact);
        m->told[holder].lost = true;
        m->circles++;
    }
    if (holder)
        m->told[holder].alive = false;
}

static void tell_create(struct model *m, const struct ghost_change *c)
{
    uint64_t id = name_in(c);
    if (m->told[id].alive) {
        assert_false(m->exact);
        m->circles++;
    }
    assert_false(below(m->told, c->parent, id));
    tell_slot(m, c->parent, name_of(c->name), 0);
    m->told[id].alive = true;
    m->told[id].kind = c->node_kind;
    m->told[id].parent = c->parent;
    m->told[id].name = name_of(c->name);
    if (id != c->id)
        tell_links(m, c->id);
    if (c->data)
        tell_content(m, c->id, true);
}

static void tell_rename(struct model *m, const struct ghost_change *c)
{
    if (c->parent) {
        assert_int_equal(at(m, m->told, c->parent, name_of(c->name)), name_in(c));
    } else {
        assert_false(m->exact || m->told[name_in(c)].alive || c->node_kind == KIND_DIRECTORY);
        m->told[name_in(c)].kind = c->node_kind;
        if (c->name_id)
            tell_links(m, c->id);
    }
    assert_false(below(m->told, c->to_parent, name_in(c))); /* the kernel would refuse */
    if (c->kind == GHOST_EXCHANGE) {
        assert_false(below(m->told, c->parent, other_in(c)));
        assert_int_equal(at(m, m->told, c->to_parent, name_of(c->to_name)), other_in(c));
        m->told[other_in(c)].parent = c->parent;
        m->told[other_in(c)].name = name_of(c->name);
    } else {
        assert_false(other_in(c) && has_children(m, m->told, other_in(c)));
        tell_slot(m, c->to_parent, name_of(c->to_name), other_in(c));
        tell_links(m, c->other);
    }
    m->told[name_in(c)].alive = true;
    m->told[name_in(c)].parent = c->to_parent;
    m->told[name_in(c)].name = name_of(c->to_name);
}

static void tell(struct model *m, const struct ghost_change *c)
{
    switch (c->kind) {
    case GHOST_CREATE:
        tell_create(m, c);
        break;
    case GHOST_DELETE:
        assert_int_equal(at(m, m->told, c->parent, name_of(c->name)), name_in(c));
        assert_false(m->exact && has_children(m, m->told, name_in(c)));
        m->told[name_in(c)].alive = false;
        tell_links(m, c->id);
        break;
    case GHOST_RENAME:
    case GHOST_EXCHANGE:
        tell_rename(m, c);
        if (c->to_parent != c->parent)
            tell_step(m, c->to_parent, c->kind, name_in(c));
        break;
    case GHOST_DATA:
    case GHOST_ATTR:
        assert_true(c->nameless || at(m, m->told, c->parent, name_of(c->name)) == name_in(c));
        tell_content(m, c->id, c->kind == GHOST_DATA);
        return;
    case GHOST_TOUCH:
        fail();
    }
    tell_step(m, c->parent, c->kind, name_in(c));
}

static void pass_time(struct model *m, uint64_t ms)
{
    m->now_ns += ms * 1000000;
    ghost_queue_pass_time(m->queue, m->now_ns);
}

/* Finishes one of the jobs under way, or begins one, as a pool of threads would. */
static bool work(struct model *m)
{
    unsigned i = (unsigned)draw(m, TAKEN);
    if (m->taken[i]) {
        if (!m->both)
            tell(m, &m->taken[i]->change);
        else if (ghost_queue_tell(m->taken[i]))
            tell_names(m, &m->taken[i]->change);
        ghost_queue_done(m->queue, m->taken[i]);
        m->taken[i] = NULL;
        m->done++;
        return true;
    }
    m->taken[i] = ghost_queue_take(m->queue);
    return m->taken[i];
}

static void finish_all(struct model *m)
{
    for (;;) {
        struct ghost_queue_info info = ghost_queue_info(m->queue);
        bool busy = info.jobs || info.differences;
        for (unsigned i = 0; i < TAKEN; i++)
            busy |= m->taken[i] != NULL;
        if (!busy)
            return;
        pass_time(m, 1);
        work(m);
    }
}

/* What was in a directory went with it. */
static bool reachable(const struct model *m, uint64_t id)
{
    while (id != 1 && m->told[id].alive)
        id = m->told[id].parent;
    return id == 1;
}

static void compare(const struct model *m)
{
    for (uint64_t id = 2; id < m->next; id++) {
        const struct model_node *now = &m->now[id], *told = &m->told[id];
        assert_int_equal(reachable(m, id), now->alive);
        if (!now->alive)
            continue;
        assert_int_equal(told->parent, now->parent);
        assert_int_equal(told->name, now->name);
        assert_int_equal(m->told[now->znode].version, m->now[now->znode].version);
        assert_int_equal(m->told[now->znode].attributes, m->now[now->znode].attributes);
    }
}

static void compare_names(const struct model *m)
{
    for (uint64_t id = 1; id < m->next; id++)
        for (int name = 0; name < NAMES && m->now[id].alive; name++)
            assert_int_equal(m->has[id][name], at(m, m->now, id, name) != 0);
}

/* `slow`: of ten moments, how many are a change and not a ghost's work. */
static void history_of(struct model *m, uint64_t seed, size_t limit, unsigned slow)
{
    static void (*const DO[])(struct model *) = {do_create, do_create, do_link,     do_create,  do_delete,
                                                 do_delete, do_rename, do_exchange, do_content, do_content};
    m->random = seed * 0x9E3779B97F4A7C15u + 1;
    m->next = 2;
    m->now[1] = m->told[1] = (struct model_node){.alive = true, .znode = 1, .kind = KIND_DIRECTORY};
    m->queue = ghost_queue_new(limit, parent_now, m);
    for (int i = 0; i < 3000; i++) {
        pass_time(m, draw(m, 3));
        if (draw(m, 10) < slow)
            DO[draw(m, sizeof DO / sizeof *DO)](m);
        else
            work(m);
    }
    finish_all(m);
}

static void history(uint64_t seed, size_t limit, unsigned slow, bool exact, unsigned *circles, unsigned *overflows)
{
    struct model *m = calloc(1, sizeof *m);
    assert_non_null(m);
    m->exact = exact;
    m->once = exact && limit < NODES;
    history_of(m, seed, limit, slow);
    compare(m);
    for (uint64_t id = 1; id < m->next; id++) {
        assert_int_equal(m->steps_first[id], m->steps_count[id]);
        free(m->steps[id]);
    }
    *circles += m->circles;
    *overflows += (unsigned)ghost_queue_info(m->queue).overflows;
    ghost_queue_free(m->queue);
    free(m);
}

/* Below the limit every create, delete and rename is told once and in its directory's order. */
static void test_random_histories_below_the_limit(void **unused)
{
    (void)unused;
    unsigned circles = 0, overflows = 0;
    FOR_SEEDS (seed, 60)
        history(seed, 100000, 3 + (unsigned)seed % 6, true, &circles, &overflows);
    assert_int_equal(circles + overflows, 0);
}

/* Beyond it the watcher is told the difference, and ends with the tree as it is. */
static void test_random_histories_beyond_the_limit(void **unused)
{
    (void)unused;
    unsigned circles = 0, overflows = 0;
    FOR_SEEDS (seed, 120)
        history(seed, 2 + seed % 40, 2 + (unsigned)seed % 8, false, &circles, &overflows);
    assert_true(overflows > 1000);
    print_message("beyond the limit %u times; %u names made anew because moves formed a circle\n", overflows, circles);
}

/* Changes that cannot merge keep their order beyond the limit too. */
static void test_random_orders_beyond_the_limit(void **unused)
{
    (void)unused;
    unsigned circles = 0, overflows = 0;
    FOR_SEEDS (seed, 120)
        history(seed, 2 + seed % 4, 5 + (unsigned)seed % 5, true, &circles, &overflows);
    assert_true(overflows > 120);
}

/* When half of it is done here and told at once, what is told last of each name is right; below the limit and not. */
static void test_random_histories_of_both(void **unused)
{
    (void)unused;
    FOR_SEEDS (seed, 200) {
        struct model *m = calloc(1, sizeof *m);
        assert_non_null(m);
        m->both = true;
        history_of(m, seed, seed % 2 ? 100000 : 2 + seed % 40, 2 + (unsigned)seed % 8);
        compare_names(m);
        ghost_queue_free(m->queue);
        free(m);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_histories_below_the_limit),
        cmocka_unit_test(test_random_histories_beyond_the_limit),
        cmocka_unit_test(test_random_orders_beyond_the_limit),
        cmocka_unit_test(test_random_histories_of_both),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
