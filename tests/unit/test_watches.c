/* Tests the watches of ZooKeeper clients: each kind alone, random operations against a simple table, and the memory of
 * a million watches. */
/* Label: slow */
#include "replica/zk/watch/names.h"
#include "replica/zk/watch/watches.h"

#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/limits.h"
#include "tests/support/effort.h"
#include "tests/support/seed.h"

enum { WATCHERS = 5, PATHS = 12 };

/* These paths include each other's parents, and share prefixes of all lengths. */
static const char *const paths[PATHS] = {"/",      "/a",  "/a/b", "/a/b/c", "/a/b/c/d", "/a/bb",
                                         "/a/b/e", "/ab", "/b",   "/b/a",   "/b/a/b",   "/c/long-name-of-a-znode"};

static struct bytes bytes(const char *text)
{
    return (struct bytes){text, strlen(text)};
}

/* The watchers that were notified, as a string of their `owner` numbers, such as "02". */
static char told[WATCHERS * 4];

static void note(void *arg, struct watcher *watcher)
{
    (void)arg;
    const size_t len = strlen(told);
    assert_in_range(len, 0, sizeof told - 2);
    told[len] = *(const char *)watcher->owner;
    told[len + 1] = '\0';
}

static const char *tell(struct watches *watches, const char *path, enum zk_event_type type)
{
    told[0] = '\0';
    watches_tell(watches, bytes(path), type, note, NULL);
    return told;
}

static struct watcher watcher_new(const char *name)
{
    return (struct watcher){.owner = (void *)(uintptr_t)name};
}

static void a_data_watch_is_told_once(void **state)
{
    (void)state;
    struct watches *watches = watches_new();
    struct watcher one = watcher_new("1"), two = watcher_new("2");
    assert_true(watches_add(watches, &one, bytes("/a/b"), WATCH_DATA));
    assert_true(watches_add(watches, &two, bytes("/a/b"), WATCH_CHILD));
    assert_string_equal(tell(watches, "/a", ZK_EVENT_DATA_CHANGED), "");
    assert_string_equal(tell(watches, "/a/b", ZK_EVENT_DATA_CHANGED), "1");
    assert_string_equal(tell(watches, "/a/b", ZK_EVENT_DATA_CHANGED), "");
    assert_string_equal(tell(watches, "/a/b", ZK_EVENT_CHILDREN_CHANGED), "2");
    assert_int_equal(watches_count(watches).watches, 0);
    watches_free(watches);
}

static void two_watches_get_one_deletion_event(void **state)
{
    (void)state;
    struct watches *watches = watches_new();
    struct watcher one = watcher_new("1");
    assert_true(watches_add(watches, &one, bytes("/a"), WATCH_DATA));
    assert_true(watches_add(watches, &one, bytes("/a"), WATCH_CHILD));
    assert_true(watches_add(watches, &one, bytes("/"), WATCH_RECURSIVE));
    assert_int_equal(watches_count(watches).watches, 2);
    assert_string_equal(tell(watches, "/a", ZK_EVENT_DELETED), "1");
    assert_int_equal(watches_kinds(watches, &one, bytes("/a")), 0);
    watches_forget(watches, &one);
    watches_free(watches);
}

static void recursive_watches_hear_of_all_below_but_not_of_children(void **state)
{
    (void)state;
    struct watches *watches = watches_new();
    struct watcher deep = watcher_new("d"), plain = watcher_new("p");
    assert_true(watches_add(watches, &deep, bytes("/a"), WATCH_RECURSIVE));
    assert_true(watches_add(watches, &plain, bytes("/a"), WATCH_PERSISTENT));
    for (int i = 0; i < 2; i++) {
        assert_string_equal(tell(watches, "/a/b/c", ZK_EVENT_CREATED), "d");
        assert_string_equal(tell(watches, "/a", ZK_EVENT_CHILDREN_CHANGED), "p");
        assert_string_equal(tell(watches, "/a", ZK_EVENT_DATA_CHANGED), "dp");
        assert_string_equal(tell(watches, "/ab", ZK_EVENT_CREATED), "");
    }
    assert_true(watches_remove(watches, &deep, bytes("/a"), watches_kinds_of(ZK_WATCHER_ANY)));
    assert_false(watches_remove(watches, &deep, bytes("/a"), watches_kinds_of(ZK_WATCHER_ANY)));
    assert_false(watches_remove(watches, &plain, bytes("/a"), watches_kinds_of(ZK_WATCHER_DATA)));
    assert_false(watches_are_recursive(watches, bytes("/")));
    watches_free(watches);
}

/* --- beside a model --- */

struct model {
    struct watches *watches;
    struct watcher watchers[WATCHERS];
    char names[WATCHERS][2];
    unsigned kinds[WATCHERS][PATHS];
};

static bool is_below(const char *path, const char *above)
{
    const size_t len = strcmp(above, "/") == 0 ? 0 : strlen(above);
    return strncmp(path, above, len) == 0 && path[len] == '/' && path[len + 1] != '\0';
}

static void model_tell(struct model *model, size_t path, enum zk_event_type type)
{
    const bool children = type == ZK_EVENT_CHILDREN_CHANGED;
    char expected[WATCHERS + 1] = "", got[WATCHERS + 1] = "";
    for (size_t i = 0, len = 0; i < WATCHERS; i++) {
        unsigned *kinds = &model->kinds[i][path];
        bool concerned = (*kinds & (children ? WATCH_CHILD | WATCH_PERSISTENT
                                             : WATCH_DATA | WATCH_PERSISTENT | WATCH_RECURSIVE)) != 0 ||
                         (type == ZK_EVENT_DELETED && *kinds != 0);
        for (size_t above = 0; above < PATHS && !children; above++)
            concerned |= is_below(paths[path], paths[above]) && model->kinds[i][above] & WATCH_RECURSIVE;
        *kinds &= ~(unsigned)(children                   ? WATCH_CHILD
                              : type == ZK_EVENT_DELETED ? WATCH_CHILD | WATCH_DATA
                                                         : WATCH_DATA);
        if (concerned)
            expected[len++] = model->names[i][0];
    }
    const char *order = tell(model->watches, paths[path], type);
    for (size_t i = 0, len = 0; i < WATCHERS; i++)
        if (strchr(order, model->names[i][0]) != NULL)
            got[len++] = model->names[i][0];
    assert_string_equal(got, expected);
    assert_int_equal(strlen(order), strlen(expected)); /* nobody twice */
}

static void model_check(struct model *model)
{
    struct watches_count expected = {0};
    for (size_t path = 0; path < PATHS; path++) {
        bool watched = false, recursive = false;
        for (size_t i = 0; i < WATCHERS; i++) {
            const unsigned kinds = model->kinds[i][path];
            assert_int_equal(watches_kinds(model->watches, &model->watchers[i], bytes(paths[path])), kinds);
            watched |= kinds != 0;
            expected.watches += kinds != 0;
            expected.recursive += (kinds & WATCH_RECURSIVE) != 0;
            for (size_t other = 0; other < PATHS; other++)
                recursive |=
                    (other == path || is_below(paths[path], paths[other]) || is_below(paths[other], paths[path])) &&
                    model->kinds[i][other] & WATCH_RECURSIVE;
        }
        expected.paths += watched;
        assert_int_equal(watches_are_recursive(model->watches, bytes(paths[path])), recursive);
    }
    for (size_t i = 0; i < WATCHERS; i++)
        expected.watchers += model->watchers[i].count != 0;
    const struct watches_count got = watches_count(model->watches);
    assert_memory_equal(&got, &expected, sizeof got);
}

struct shown {
    struct model *model;
    const char *top;
    unsigned seen; /* a bit for each path */
    bool deletes;
};

static void show(void *arg, struct bytes path)
{
    struct shown *shown = arg;
    size_t i = 0;
    while (i < PATHS && (strlen(paths[i]) != path.len || memcmp(paths[i], path.at, path.len) != 0))
        i++;
    assert_in_range(i, 0, PATHS - 1);
    assert_true(is_below(paths[i], shown->top));
    assert_false(shown->seen & 1u << i);
    shown->seen |= 1u << i;
    if (shown->deletes)
        model_tell(shown->model, i, ZK_EVENT_DELETED);
}

static void model_below(struct model *model, size_t top, bool deletes)
{
    unsigned expected = 0;
    for (size_t i = 0; i < WATCHERS; i++)
        for (size_t path = 0; path < PATHS; path++)
            if (model->kinds[i][path] != 0 && is_below(paths[path], paths[top]))
                expected |= 1u << path;
    struct shown shown = {.model = model, .top = paths[top], .deletes = deletes};
    struct listing listing;
    watches_list_below(model->watches, bytes(paths[top]), &listing);
    for (struct bytes path; listing_next(&listing, &path);)
        show(&shown, path);
    assert_int_equal(shown.seen, expected);
}

static void model_step(struct model *model, unsigned what, size_t who, size_t path, unsigned kinds)
{
    struct watcher *watcher = &model->watchers[who];
    switch (what) {
    case 0:
    case 1:
    case 2:
        assert_true(watches_add(model->watches, watcher, bytes(paths[path]), kinds));
        model->kinds[who][path] |= kinds;
        break;
    case 3:
        assert_int_equal(watches_remove(model->watches, watcher, bytes(paths[path]), kinds),
                         (model->kinds[who][path] & kinds) != 0);
        model->kinds[who][path] &= ~kinds;
        break;
    case 4:
        if (kinds == WATCH_ALL) {
            watches_forget(model->watches, watcher);
            memset(model->kinds[who], 0, sizeof model->kinds[who]);
        }
        break;
    case 5:
        model_below(model, path, kinds & 1);
        break;
    default:
        model_tell(model, path, (enum zk_event_type)(1 + kinds % 4));
        break;
    }
}

static void random_operations_agree_with_a_table(void **state)
{
    (void)state;
    struct model model = {.watches = watches_new()};
    for (size_t i = 0; i < WATCHERS; i++) {
        model.names[i][0] = (char)('0' + i);
        model.watchers[i] = watcher_new(model.names[i]);
    }
    srandom(7 * (unsigned)first_seed());
    for (int step = 0; step < TIMES(50000); step++) {
        const unsigned what = (unsigned)random() % 8, kinds = 1 + (unsigned)random() % WATCH_ALL;
        model_step(&model, what, (size_t)random() % WATCHERS, (size_t)random() % PATHS, kinds);
        if (step % 16 == 0)
            model_check(&model);
    }
    for (size_t i = 0; i < WATCHERS; i++)
        watches_forget(model.watches, &model.watchers[i]);
    const struct watches_count none = {0}, got = watches_count(model.watches);
    assert_memory_equal(&got, &none, sizeof got);
    watches_free(model.watches);
}

/* --- many --- */

enum { CLIENTS = 10000, EACH = 100 };

static void count(void *arg, struct watcher *watcher)
{
    (void)watcher;
    ++*(size_t *)arg;
}

/* 10,000 clients watch 100 paths each, either the same paths or their own. Returns the bytes for one watch, or 0 if the
 * allocator has no statistics. */
static size_t fill(struct watches *watches, struct watcher *watchers, bool own)
{
    const size_t before = mallinfo2().uordblks + mallinfo2().hblkhd;
    for (int i = 0; i < CLIENTS; i++)
        for (int j = 0; j < EACH; j++) {
            char path[64];
            const int len = snprintf(path, sizeof path, "/services/%05d/instance-%03d", own ? i : 0, j);
            assert_true(watches_add(watches, &watchers[i], (struct bytes){path, (size_t)len}, WATCH_DATA));
        }
    return (mallinfo2().uordblks + mallinfo2().hblkhd - before) / (CLIENTS * EACH);
}

static void a_million_watches_take_little_memory(void **state)
{
    (void)state;
    struct watcher *watchers = calloc(CLIENTS, sizeof *watchers);
    for (int own = 0; own < 2; own++) {
        struct watches *watches = watches_new();
        const size_t bytes_each = fill(watches, watchers, own);
        print_message("%zu bytes for a watch on %s path\n", bytes_each, own ? "its own" : "a common");
        assert_in_range(bytes_each, 0, own ? 125 : 38);
        assert_int_equal(watches_count(watches).paths, own ? CLIENTS * EACH : EACH);

        struct watcher late = {0};
        assert_true(watches_add(watches, &late, bytes("/late"), WATCH_DATA));
        assert_int_equal(watches_count(watches).watches, CLIENTS * EACH + 1);
        watches_forget(watches, &late);
        size_t found = 0;
        watches_tell(watches, bytes("/services/00000/instance-007"), ZK_EVENT_DELETED, count, &found);
        assert_int_equal(found, own ? 1 : CLIENTS);
        for (int i = 0; i < CLIENTS; i++)
            watches_forget(watches, &watchers[i]);
        assert_int_equal(watches_count(watches).paths, 0);
        watches_free(watches);
    }
    free(watchers);
}

static void a_client_with_many_watches_leaves_room_for_others(void **state)
{
    (void)state;
    struct watches *watches = watches_new();
    struct watcher greedy = {0}, modest = {0};
    char path[32];
    watches_set_limit(watches, 2 * MIB);
    do
        snprintf(path, sizeof path, "/%u", greedy.count);
    while (watches_add(watches, &greedy, bytes(path), WATCH_DATA));
    assert_in_range(greedy.count, 10000, 20000);
    assert_true(watches_add(watches, &greedy, bytes("/0"), WATCH_CHILD)); /* An existing watch needs no memory. */
    assert_true(watches_add(watches, &modest, bytes("/leader"), WATCH_DATA));
    watches_forget_some(watches, &greedy, 10);
    assert_true(watches_add(watches, &greedy, bytes(path), WATCH_DATA));
    watches_free(watches);
}

/* Names without a watch of their own count as well: a deep path is made of many. */
static void deep_paths_do_not_take_all_memory(void **state)
{
    (void)state;
    struct watches *watches = watches_new();
    struct watcher one = {0};
    watches_set_limit(watches, 16 * MIB);
    char path[LIMIT_PATH_BYTES + 1] = "/00000";
    for (size_t len = 6; len < LIMIT_PATH_BYTES; len += 2)
        memcpy(path + len, "/a", 3);
    const size_t len = strlen(path);
    int added = 0;
    for (; added < 2000; added++) {
        char number[8];
        assert_int_equal(snprintf(number, sizeof number, "%05d", added), 5);
        memcpy(path + 1, number, 5);
        if (!watches_add(watches, &one, (struct bytes){path, len}, WATCH_DATA))
            break;
    }
    assert_in_range(added, 80, 140);
    assert_int_equal(watches_count(watches).watches, added);
    watches_forget(watches, &one);
    assert_true(watches_add(watches, &one, bytes("/again"), WATCH_DATA));
    watches_forget(watches, &one);
    watches_free(watches);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_data_watch_is_told_once),
        cmocka_unit_test(two_watches_get_one_deletion_event),
        cmocka_unit_test(recursive_watches_hear_of_all_below_but_not_of_children),
        cmocka_unit_test(random_operations_agree_with_a_table),
        cmocka_unit_test(a_million_watches_take_little_memory),
        cmocka_unit_test(a_client_with_many_watches_leaves_room_for_others),
        cmocka_unit_test(deep_paths_do_not_take_all_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
