/* A directory that is rebuilt with most of the tree in a scratch file must equal that directory in the full state. */
/* Label: slow */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/memory.h"
#include "replica/state/apply/apply.h"
#include "replica/state/load/excerpt.h"
#include "replica/state/principal.h"
#include "replica/view/query_result.h"
#include "tests/support/seed.h"
#include "tests/support/state_workload.h"

enum { BEFORE = 1500, AFTER = 700, PART_BYTES = 50000 };

/* A growing buffer that holds a scratch file, a snapshot or an answer. */
struct pile {
    uint8_t *at;
    size_t len, capacity;
    size_t max; /* A write beyond this size fails. 0 means no limit. */
};

static uint8_t *pile_room(struct pile *pile, size_t end)
{
    pile->at = mem_reserve(pile->at, &pile->capacity, end, 1);
    return pile->at + pile->len;
}

static int read_pile(void *self, uint64_t offset, void *to, size_t len)
{
    const struct pile *pile = self;
    assert_true(offset + len <= pile->len);
    memcpy(to, pile->at + offset, len);
    return ERR_OK;
}

static int write_pile(void *self, uint64_t offset, const void *from, size_t len)
{
    struct pile *pile = self;
    if (pile->max != 0 && offset + len > pile->max)
        return ERR_NO_SPACE;
    assert_true(offset == pile->len || offset + len <= pile->len);
    pile_room(pile, offset + len);
    memcpy(pile->at + offset, from, len);
    pile->len += offset == pile->len ? len : 0;
    return ERR_OK;
}

/* A snapshot, the entries after it, and the state that they lead to. */
struct history {
    struct pile snapshot;
    struct work *works[AFTER];
    struct state *state;
};

static struct history *history_new(uint64_t seed)
{
    struct history *history = mem_new(sizeof *history);
    struct workload workload = {.random = seed, .clients = seed % 2 == 0};
    struct pile *pile = &history->snapshot;
    history->state = state_new();
    if (seed % 5 != 0) { /* The other seeds have a log from the start. */
        workload_apply(&workload, history->state, BEFORE);
        struct snapshot_cursor *cursor = snapshot_begin(history->state);
        for (size_t len = 1; len > 0; pile->len += len)
            len = snapshot_read(cursor, pile_room(pile, pile->len + PART_BYTES), PART_BYTES);
        snapshot_end(cursor);
    }
    for (size_t i = 0; i < AFTER; i++) {
        struct result result;
        history->works[i] = workload_next(&workload, history->state);
        state_apply(history->state, &history->works[i]->entry, &result, NULL);
    }
    return history;
}

static void history_free(struct history *history)
{
    for (size_t i = 0; i < AFTER; i++)
        free(history->works[i]);
    state_free(history->state);
    free(history->snapshot.at);
    free(history);
}

struct built {
    struct state *state;
    int code, passes;
};

static struct built build(const struct history *history, struct excerpt_options options, size_t max_scratch)
{
    struct pile file = {.max = max_scratch};
    struct built built = {0};
    options.scratch = &(struct scratch){&file, read_pile, write_pile};
    struct excerpt *excerpt = excerpt_new(&options);
    for (; built.code == ERR_OK && built.state == NULL; built.passes++, file.len = 0) {
        built.code = excerpt_load(excerpt, (struct bytes){history->snapshot.at, history->snapshot.len});
        if (built.code == ERR_OK && history->snapshot.len > 0)
            built.code = excerpt_load(excerpt, (struct bytes){0});
        for (size_t i = 0; i < AFTER && built.code == ERR_OK; i++)
            built.code = excerpt_apply(excerpt, &history->works[i]->entry, 1);
        if (built.code == ERR_OK)
            built.code = excerpt_finish(excerpt, &built.state);
    }
    excerpt_free(excerpt);
    free(file.at);
    return built;
}

/* The answer about one znode has its whole stat, its attributes and its content. */
static struct pile answer_of(struct state *state, const struct node *name)
{
    const struct where at = {node_parent_id(name) == 0 ? ROOT_ID : node_parent_id(name), node_name(name)};
    struct pile answer = {0};
    int code;
    struct query_cursor *cursor = query_begin(
        state, PRINCIPAL_REPLICA, &(struct query){.kind = QUERY_NODES, .at = at, .detail = TELL_CONTENT}, &code);
    assert_int_equal(code, ERR_OK);
    for (bool last = false; !last;) {
        size_t len;
        assert_int_equal(query_read(cursor, pile_room(&answer, answer.len + PART_BYTES), PART_BYTES, &len, &last),
                         ERR_OK);
        answer.len += len;
    }
    query_end(cursor);
    return answer;
}

static void assert_same_below(struct state *whole, const struct node *real, struct state *part, const struct node *name)
{
    assert_non_null(name);
    struct pile expected = answer_of(whole, real), got = answer_of(part, name);
    assert_int_equal(got.len, expected.len);
    assert_true(memcmp(got.at, expected.at, got.len) == 0);
    free(expected.at);
    free(got.at);
    for (const struct node *child = node_first_child(real); child != NULL; child = node_next_sibling(child))
        assert_same_below(whole, child, part, node_child(part, name, node_name(child).at, node_name(child).len));
}

static struct excerpt_options options_for(struct bytes path)
{
    return (struct excerpt_options){.path = path, .depth = QUERY_ALL_BELOW, .max_memory = UINT64_MAX};
}

static int check_path(const struct history *history, struct excerpt_options options)
{
    int code;
    const struct where at = {ROOT_ID, options.path};
    const struct built built = build(history, options, 0);
    assert_int_equal(built.code, ERR_OK);
    assert_int_equal(state_zxid(built.state), state_zxid(history->state));
    assert_int_equal(state_nodes(built.state), state_nodes(history->state));
    assert_int_equal(state_bytes(built.state), state_bytes(history->state));
    assert_same_below(history->state, state_find(history->state, at, &code), built.state,
                      state_find(built.state, at, &code));
    state_free(built.state);
    return built.passes;
}

/* Without spare content and with a sweep after each entry, every entry pages in what it needs. */
static void any_history_gives_the_same_directory(void **unused)
{
    (void)unused;
    int second_passes = 0;
    FOR_SEEDS (seed, getenv("PACT_SOAK") ? 300 : 30) {
        struct history *history = history_new(seed);
        const struct node *child = node_first_child(state_node(history->state, ROOT_ID));
        second_passes += check_path(history, options_for((struct bytes){"", 0})) == 2;
        for (int i = 0; child != NULL && i < 2; child = node_next_sibling(child), i++) {
            struct excerpt_options options = options_for(node_name(child));
            options.sweep_bytes = 30000;
            options.spare_content = i == 0 ? 20000 : UINT64_MAX;
            assert_in_range(check_path(history, options), 1, i == 0 ? 2 : 1);
        }
        history_free(history);
    }
    assert_true(second_passes > 0);
}

static void what_does_not_fit_is_refused(void **unused)
{
    (void)unused;
    struct history *history = history_new(1);
    struct excerpt_options options = options_for((struct bytes){"", 0});
    assert_int_equal(build(history, options, 3000).code, ERR_NO_SPACE);
    options.max_answer = state_bytes(history->state);
    assert_int_equal(build(history, options, 0).code, ERR_TOO_BIG);
    options.max_answer = 0;
    for (options.max_memory = 100; options.max_memory < state_bytes(history->state); options.max_memory *= 4)
        assert_int_equal(build(history, options, 0).code, ERR_TOO_BIG);
    history->snapshot.len /= 2;
    assert_int_equal(build(history, options_for((struct bytes){"", 0}), 0).code, ERR_CORRUPT);
    history_free(history);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_history_gives_the_same_directory),
        cmocka_unit_test(what_does_not_fit_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
