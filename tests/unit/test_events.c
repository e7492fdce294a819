/* Tests the events that ZooKeeper clients get for the operations of mounts and clients. After a random operation, a
 * watcher must get ZooKeeper's event for each path that differs in the tree. An entry with many operations must raise
 * the same events as those operations one by one. */
/* Label: slow */
#include "replica/zk/watch/events.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/apply/apply.h"
#include "tests/support/seed.h"
#include "tests/support/state_client.h"

/* --- a tree with somebody who watches --- */

struct world {
    struct state *state;
    struct watches *watches;
    struct changes changes;
    struct result result;
    uint64_t session, number; /* the caller; 0: no particular session */
    char said[1 << 16];       /* a line for each event, such as "created /a 1\n": the event, the path and the watcher */
    size_t len;
};

static struct world world_new(void)
{
    struct world world = {.state = state_new(), .watches = watches_new(), .changes = {.for_clients = true}};
    const struct entry entry = {.zxid = 1, .request = {.kind = OP_SET_STATE_VERSION, .state_version = STATE_VERSION}};
    state_apply(world.state, &entry, &world.result, NULL);
    assert_int_equal(world.result.code, ERR_OK);
    return world;
}

static void world_free(struct world *world)
{
    state_free(world->state);
    watches_free(world->watches);
    changes_free(&world->changes);
}

static void say(void *arg, struct watcher *watcher, const struct watch_event *event)
{
    static const char *const types[] = {"", "created", "deleted", "changed", "children"};
    struct world *world = arg;
    const int len = snprintf(world->said + world->len, sizeof world->said - world->len, "%s %s %s\n",
                             types[event->type], (const char *)event->path.at, (const char *)watcher->owner);
    world->len += (size_t)len;
    assert_in_range(world->len, 0, sizeof world->said - 1);
    assert_int_equal(event->zxid, state_zxid(world->state));
    /* Every event has what is needed to check who may read it. */
    assert_true((event->node == NULL) != (event->deleted == NULL));
}

/* Applies the request and records its events. Returns false if the request was refused. */
static bool apply(struct world *world, const struct request *request)
{
    world->number += world->session != 0;
    const struct entry entry = {.zxid = state_zxid(world->state) + 1,
                                .session = world->session,
                                .number = world->number,
                                .awaited = world->number,
                                .request = *request};
    state_apply(world->state, &entry, &world->result, &world->changes);
    struct firing *firing = events_begin(world->watches, world->state, &world->changes, say, world);
    while (events_step(firing))
        continue;
    events_end(firing);
    return world->result.code == ERR_OK;
}

/* Returns the events since the last call. */
static const char *heard(struct world *world)
{
    world->said[world->len] = '\0';
    world->len = 0;
    return world->said;
}

/* --- requests --- */

static struct where at(const char *path)
{
    return (struct where){ROOT_ID, {path + 1, strlen(path + 1)}};
}

static struct request make(const char *path, enum node_kind kind)
{
    return (struct request){.kind = OP_CREATE, .create = {.at = at(path), .kind = kind, .mode = 0755}};
}

static struct request write_to(const char *path)
{
    static const struct edit edit = {.kind = EDIT_PUT, .data = {"x", 1}};
    return (struct request){.kind = OP_WRITE,
                            .write = {.at = at(path), .version = NO_VERSION_CHECK, .edits = &edit, .count = 1}};
}

static struct request rename_to(const char *from, const char *to, enum rename_flag flag)
{
    return (struct request){.kind = OP_RENAME, .rename = {.from = at(from), .to = at(to), .flag = flag}};
}

static struct request delete_at(const char *path)
{
    return (struct request){.kind = OP_DELETE, .delete = {.at = at(path), .version = NO_VERSION_CHECK}};
}

/* Lets clients create in the root. */
static struct request open_root(void)
{
    return (struct request){.kind = OP_SET_ATTR,
                            .set_attr = {.at = at("/"), .aversion = NO_VERSION_CHECK, .mask = ATTR_MODE, .mode = 0777}};
}

static void must(struct world *world, struct request request)
{
    assert_true(apply(world, &request));
}

static void watch(struct world *world, struct watcher *watcher, const char *path, unsigned kinds)
{
    assert_true(watches_add(world->watches, watcher, (struct bytes){path, strlen(path)}, kinds));
}

static uint64_t open_session(struct world *world, bool of_client)
{
    static const char id[] = "ip:10.0.0.7";
    struct request request = {.kind = OP_CREATE_SESSION, .create_session = {.timeout_ms = 10000}};
    if (of_client)
        request.create_session.ids = (struct bytes){id, sizeof id};
    must(world, request);
    return world->result.id;
}

/* --- what each change is called --- */

static void what_zookeeper_can_do_is_told_as_it_tells_it(void **state)
{
    (void)state;
    struct world world = world_new();
    struct watcher all = {.owner = "r"}, once = {.owner = "1"};
    watch(&world, &all, "/", WATCH_RECURSIVE);
    watch(&world, &once, "/", WATCH_CHILD);
    watch(&world, &once, "/a", WATCH_DATA); /* of exists */
    must(&world, make("/a", KIND_DIRECTORY));
    assert_string_equal(heard(&world), "created /a r\ncreated /a 1\nchildren / 1\n");
    watch(&world, &once, "/a", WATCH_DATA | WATCH_CHILD);
    must(&world, write_to("/a"));
    assert_string_equal(heard(&world), "changed /a r\nchanged /a 1\n");
    must(&world, make("/a/b", KIND_FILE));
    assert_string_equal(heard(&world), "created /a/b r\nchildren /a 1\n");
    watch(&world, &once, "/a/b", WATCH_DATA | WATCH_CHILD);
    must(&world, delete_at("/a/b"));
    assert_string_equal(heard(&world), "deleted /a/b r\ndeleted /a/b 1\n");
    world_free(&world);
}

/* `mv tmp config`: a service that watches /config must not think it gone. */
static void a_file_in_anothers_place_is_a_change_of_data(void **state)
{
    (void)state;
    struct world world = world_new();
    struct watcher one = {.owner = "1"};
    must(&world, make("/config", KIND_FILE));
    must(&world, make("/tmp", KIND_FILE));
    watch(&world, &one, "/config", WATCH_DATA);
    watch(&world, &one, "/tmp", WATCH_DATA);
    watch(&world, &one, "/", WATCH_CHILD);
    must(&world, rename_to("/tmp", "/config", RENAME_PLAIN));
    assert_string_equal(heard(&world), "deleted /tmp 1\nchanged /config 1\nchildren / 1\n");
    world_free(&world);
}

static void a_moved_directory_fires_the_watches_below(void **state)
{
    (void)state;
    struct world world = world_new();
    struct watcher one = {.owner = "1"}, all = {.owner = "r"};
    must(&world, make("/a", KIND_DIRECTORY));
    must(&world, make("/a/b", KIND_DIRECTORY));
    must(&world, make("/a/b/c", KIND_FILE));
    watch(&world, &one, "/a/b/c", WATCH_DATA);
    watch(&world, &one, "/a/b/none", WATCH_DATA);
    watch(&world, &one, "/z/b/c", WATCH_DATA);
    must(&world, rename_to("/a", "/z", RENAME_PLAIN));
    assert_string_equal(heard(&world), "deleted /a/b/c 1\ncreated /z/b/c 1\n");
    watch(&world, &all, "/", WATCH_RECURSIVE);
    must(&world, rename_to("/z", "/a", RENAME_PLAIN));
    assert_string_equal(heard(&world), "deleted /z/b/c r\ndeleted /z/b r\ndeleted /z r\n"
                                       "created /a r\ncreated /a/b r\ncreated /a/b/c r\n");
    world_free(&world);
}

/* To a client, a znode is neither a file nor a directory. A change of kind therefore raises no event. */
static void a_change_of_kind_is_not_told(void **state)
{
    (void)state;
    struct world world = world_new();
    struct watcher all = {.owner = "r"};
    watch(&world, &all, "/", WATCH_RECURSIVE);
    must(&world, open_root());
    world.session = open_session(&world, true);
    must(&world, client_create("a", "text", acl_of("rwcda world:anyone")));
    must(&world, client_create("a/b", NULL, acl_of("rwcda world:anyone")));
    must(&world, write_to("/a/b"));
    must(&world, write_to("/a"));
    assert_string_equal(heard(&world), "created /a r\ncreated /a/b r\nchanged /a/b r\nchanged /a r\n");
    world_free(&world);
}

static void a_file_is_watched_by_each_of_its_names(void **state)
{
    (void)state;
    struct world world = world_new();
    struct watcher one = {.owner = "1"};
    must(&world, make("/file", KIND_FILE));
    must(&world, (struct request){.kind = OP_LINK, .link = {.of = at("/file"), .at = at("/other")}});
    watch(&world, &one, "/other", WATCH_PERSISTENT);
    must(&world, write_to("/file"));
    must(&world, delete_at("/file"));
    must(&world, write_to("/other"));
    assert_string_equal(heard(&world), "changed /other 1\nchanged /other 1\n");
    world_free(&world);
}

static void a_write_is_told_at_a_name_that_the_same_multi_moves(void **state)
{
    (void)state;
    struct world world = world_new();
    struct watcher one = {.owner = "1"};
    struct request ops[] = {write_to("/file"), rename_to("/other", "/moved", RENAME_PLAIN), delete_at("/moved")};
    must(&world, make("/file", KIND_FILE));
    must(&world, (struct request){.kind = OP_LINK, .link = {.of = at("/file"), .at = at("/other")}});
    watch(&world, &one, "/other", WATCH_PERSISTENT);
    watch(&world, &one, "/moved", WATCH_PERSISTENT);
    must(&world, (struct request){.kind = OP_MULTI, .multi = {ops, sizeof ops / sizeof *ops}});
    assert_string_equal(heard(&world), "changed /other 1\ndeleted /other 1\ncreated /moved 1\ndeleted /moved 1\n");
    world_free(&world);
}

/* Events escape such names as getChildren does, because the raw bytes would crash a client. */
static void names_that_are_no_text_are_shown_with_percents(void **state)
{
    (void)state;
    struct world world = world_new();
    struct watcher one = {.owner = "1"};
    watch(&world, &one, "/%01%25/x", WATCH_DATA);
    must(&world, make("/\1%", KIND_DIRECTORY));
    must(&world, make("/\1%/x", KIND_FILE));
    watch(&world, &one, "/%01%25/x", WATCH_DATA);
    must(&world, rename_to("/\1%", "/a", RENAME_PLAIN));
    watch(&world, &one, "/%01%25/x", WATCH_DATA);
    must(&world, rename_to("/a", "/\1%", RENAME_PLAIN));
    assert_string_equal(heard(&world), "created /%01%25/x 1\ndeleted /%01%25/x 1\ncreated /%01%25/x 1\n");
    world_free(&world);
}

static void a_path_that_keeps_its_file_is_not_told(void **state)
{
    (void)state;
    struct world world = world_new();
    struct watcher one = {.owner = "1"};
    must(&world, make("/a", KIND_DIRECTORY));
    must(&world, make("/b", KIND_DIRECTORY));
    must(&world, make("/a/x", KIND_FILE));
    must(&world, (struct request){.kind = OP_LINK, .link = {.of = at("/a/x"), .at = at("/b/x")}});
    watch(&world, &one, "/a/x", WATCH_DATA);
    must(&world, rename_to("/a", "/b", RENAME_SWAP));
    assert_string_equal(heard(&world), "");
    world_free(&world);
}

/* --- random operations --- */

enum { NAMES = 3, PATHS = NAMES + NAMES * NAMES + NAMES * NAMES * NAMES, PATH_BYTES = 8 };

static char paths[PATHS][PATH_BYTES]; /* /a … /c/c/c */

static void paths_fill(void)
{
    size_t count = 0;
    for (size_t i = 0; i < NAMES; i++)
        paths[count++][0] = '\0';
    for (size_t i = 0; i < NAMES; i++)
        assert_int_equal(snprintf(paths[i], PATH_BYTES, "/%c", (char)('a' + i)), 2);
    for (size_t from = 0; count < PATHS; from++)
        for (size_t i = 0; i < NAMES; i++, count++) {
            char path[PATH_BYTES] = "";
            assert_in_range(snprintf(path, sizeof path, "%.5s/%c", paths[from], (char)('a' + i)), 4, 6);
            memcpy(paths[count], path, sizeof path);
        }
}

static const char *random_path(void)
{
    return paths[(size_t)random() % (random() % 2 ? PATHS : NAMES + NAMES * NAMES)];
}

static struct request random_request(void)
{
    const char *path = random_path();
    struct request request = make(path, random() % 3 == 0 ? KIND_FILE : KIND_DIRECTORY);
    switch (random() % 10) {
    case 0:
    case 1:
    case 2:
        return request;
    case 3:
        request.create.unborn = request.create.kind == KIND_FILE;
        return request;
    case 4:
        return delete_at(path);
    case 5:
        return write_to(path);
    case 6:
        return (struct request){.kind = OP_LINK, .link = {.of = at(path), .at = at(random_path())}};
    default:
        return rename_to(path, random_path(), (enum rename_flag)(random() % 3));
    }
}

/* What a client sees at a path. */
struct sight {
    uint64_t id, mzxid; /* 0: nothing */
    char children[NAMES + 1];
};

static struct sight look(const struct state *state, const char *path)
{
    int code;
    const struct node *node = state_find(state, at(path), &code);
    struct node_stat stat = {0};
    struct sight sight = {0};
    if (node == NULL || (node_stat(node, &stat), stat.unborn_of != 0))
        return sight;
    sight.id = stat.id;
    sight.mzxid = stat.mzxid;
    for (size_t i = 0, len = 0; i < NAMES; i++) {
        const char name = (char)('a' + i);
        const struct node *child = node_child(state, node, &name, 1);
        if (child != NULL && (node_stat(child, &stat), stat.unborn_of == 0))
            sight.children[len++] = name;
    }
    return sight;
}

/* Returns how often exactly this line was recorded. */
static int said_times(const struct world *world, const char *event, const char *path, const char *who)
{
    char line[64];
    int count = 0;
    const size_t len = (size_t)snprintf(line, sizeof line, "%s %s %s\n", event, path, who);
    for (const char *found = world->said; (found = strstr(found, line)) != NULL; found += len)
        count += found == world->said || found[-1] == '\n';
    return count;
}

/* "p" watches each path persistently, "r" the root and all below, "1" each path once. */
static void judge(const struct world *world, const char *path, const struct sight *before, const struct sight *after)
{
    const char *event = before->id == 0 && after->id != 0                          ? "created"
                        : before->id != 0 && after->id == 0                        ? "deleted"
                        : before->id != after->id || before->mzxid != after->mzxid ? "changed"
                                                                                   : "";
    static const char *const events[] = {"created", "deleted", "changed"};
    for (size_t i = 0; i < 3; i++) {
        const int expected = strcmp(event, events[i]) == 0;
        assert_int_equal(said_times(world, events[i], path, "p"), expected);
        assert_int_equal(said_times(world, events[i], path, "r"), expected);
        assert_int_equal(said_times(world, events[i], path, "1"), expected);
    }
    const int children = said_times(world, "children", path, "p");
    if (after->id != 0 && strcmp(before->children, after->children) != 0)
        assert_int_equal(children, 1);
    else if (before->id == after->id)
        assert_int_equal(children, 0); /* If another znode has taken the path, a needless event is allowed. */
    assert_int_equal(said_times(world, "children", path, "r"), 0);
}

/* Returns how many operations were carried out. */
static int judge_operations(int steps)
{
    static struct world world;
    struct watcher persistent = {.owner = "p"}, recursive = {.owner = "r"}, once = {.owner = "1"};
    int done = 0;
    world = world_new();
    world.session = open_session(&world, false);
    watch(&world, &recursive, "/", WATCH_RECURSIVE);
    for (size_t i = 0; i < PATHS; i++)
        watch(&world, &persistent, paths[i], WATCH_PERSISTENT);
    while (steps-- > 0) {
        struct sight before[PATHS], after;
        for (size_t i = 0; i < PATHS; i++) {
            before[i] = look(world.state, paths[i]);
            watch(&world, &once, paths[i], WATCH_DATA);
        }
        const struct request request = random_request();
        done += apply(&world, &request);
        heard(&world);
        for (size_t i = 0; i < PATHS; i++) {
            after = look(world.state, paths[i]);
            judge(&world, paths[i], &before[i], &after);
        }
    }
    world_free(&world);
    return done;
}

/* Moving directories makes a tree grow, so the test starts over with a new tree now and then. */
static void each_path_that_is_different_is_told(void **state)
{
    (void)state;
    int done = 0;
    paths_fill();
    for (int tree = 0; tree < 100; tree++)
        done += judge_operations(200);
    print_message("%d operations\n", done);
    assert_in_range(done, 2000, 20000);
}

/* One tree gets the operations one by one, the other all at once. The watches vary: one-time or persistent, few or
 * many, with or without recursive ones. */
static void watch_at_random(struct world *worlds, struct watcher watchers[2][2])
{
    const unsigned kinds = (unsigned)random() % 16;
    const char *path = random_path();
    const size_t who = (size_t)random() % 2;
    const bool forget = random() % 8 == 0;
    for (size_t i = 0; i < 2; i++)
        if (forget)
            watches_forget(worlds[i].watches, &watchers[i][who]);
        else if (kinds != 0)
            watch(&worlds[i], &watchers[i][who], path, kinds);
}

static int compare_lines(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Returns the recorded events sorted, because the events of siblings come in any order. */
static void heard_sorted(struct world *world, char sorted[sizeof world->said])
{
    static char *lines[1 << 14];
    size_t count = 0, len = 0;
    char *rest = NULL;
    heard(world);
    for (char *line = strtok_r(world->said, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest)) {
        assert_in_range(count, 0, sizeof lines / sizeof *lines - 1);
        lines[count++] = line;
    }
    qsort(lines, count, sizeof *lines, compare_lines);
    sorted[0] = '\0';
    for (size_t i = 0; i < count; i++)
        len += (size_t)snprintf(sorted + len, sizeof world->said - len, "%s\n", lines[i]);
}

/* Returns a client's request. Clients do not rename, and their znodes change between file and directory. */
static struct request random_client_request(void)
{
    const char *path = random_path();
    switch (random() % 4) {
    case 0:
        return delete_at(path);
    case 1:
        return write_to(path);
    default:
        return client_create(path + 1, random() % 2 ? "text" : NULL, acl_of("rwcda world:anyone"));
    }
}

/* Returns how many multis were carried out. */
static int compare_multis(int steps, bool of_client)
{
    enum { OPS = 3 };
    static struct world worlds[2];
    static char one[sizeof worlds->said], other[sizeof worlds->said];
    struct watcher watchers[2][2] = {{{.owner = "1"}, {.owner = "2"}}, {{.owner = "1"}, {.owner = "2"}}};
    int done = 0;
    for (size_t i = 0; i < 2; i++) {
        worlds[i] = world_new();
        must(&worlds[i], open_root());
        worlds[i].session = open_session(&worlds[i], of_client);
    }
    while (steps-- > 0) {
        struct request ops[OPS];
        const size_t count = 1 + (size_t)random() % OPS;
        for (size_t i = 0; i < count; i++)
            ops[i] = of_client ? random_client_request() : random_request();
        watch_at_random(worlds, watchers);
        if (!apply(&worlds[0], &(struct request){.kind = OP_MULTI, .multi = {ops, count}}))
            continue;
        for (size_t i = 0; i < count; i++)
            must(&worlds[1], ops[i]);
        heard_sorted(&worlds[0], one);
        heard_sorted(&worlds[1], other);
        assert_string_equal(one, other);
        done += count > 1;
    }
    world_free(&worlds[0]);
    world_free(&worlds[1]);
    return done;
}

static void a_multi_tells_what_its_operations_would(void **state)
{
    (void)state;
    int done = 0;
    paths_fill();
    for (int tree = 0; tree < 100; tree++)
        done += compare_multis(1000, tree % 2 == 1);
    print_message("%d multis\n", done);
    assert_in_range(done, 1000, 100000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_zookeeper_can_do_is_told_as_it_tells_it),
        cmocka_unit_test(a_file_in_anothers_place_is_a_change_of_data),
        cmocka_unit_test(a_moved_directory_fires_the_watches_below),
        cmocka_unit_test(a_change_of_kind_is_not_told),
        cmocka_unit_test(a_file_is_watched_by_each_of_its_names),
        cmocka_unit_test(a_write_is_told_at_a_name_that_the_same_multi_moves),
        cmocka_unit_test(names_that_are_no_text_are_shown_with_percents),
        cmocka_unit_test(a_path_that_keeps_its_file_is_not_told),
        cmocka_unit_test(each_path_that_is_different_is_told),
        cmocka_unit_test(a_multi_tells_what_its_operations_would),
    };
    srandom((unsigned)first_seed());
    return cmocka_run_group_tests(tests, NULL, NULL);
}
