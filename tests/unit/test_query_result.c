/* The result of a query must equal what the tree holds, even while entries change the tree. A hostile result must not
 * harm its reader. */
/* Label: slow */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/memory.h"
#include "replica/state/apply/apply.h"
#include "replica/state/entry_order.h"
#include "replica/state/principal.h"
#include "replica/state/view.h"
#include "replica/view/query_result.h"
#include "replica/view/view_read.h"
#include "tests/support/error_name.h"
#include "tests/support/seed.h"
#include "tests/support/state_story.h"
#include "tests/support/state_workload.h"

enum { ROOM = 8 * MIB, ENTRIES = 3000, IDS = 16384 };

static uint8_t *room;
static size_t room_bytes = ROOM;

static int setup(void **state)
{
    (void)state;
    room = malloc(ROOM);
    return room == NULL;
}

static int teardown(void **state)
{
    (void)state;
    free(room);
    return 0;
}

static struct query below(const char *path, uint32_t depth, enum query_detail detail)
{
    return (struct query){.kind = QUERY_NODES, .at = {ROOT_ID, {path, strlen(path)}}, .depth = depth, .detail = detail};
}

/* The whole answer, in pieces of `step` bytes. */
static struct bytes answer_to(uint64_t principal, struct state *state, struct query query, size_t step)
{
    int code;
    size_t len = 0, part;
    bool last = false;
    struct query_cursor *cursor = query_begin(state, principal, &query, &code);
    assert_non_null(cursor);
    while (!last) {
        assert_int_equal(query_read(cursor, room + len, step, &part, &last), ERR_OK);
        len += part;
        room = mem_reserve(room, &room_bytes, len + step, 1);
    }
    query_end(cursor);
    return (struct bytes){room, len};
}

static struct bytes answer(struct state *state, struct query query, size_t step)
{
    return answer_to(PRINCIPAL_MOUNT, state, query, step);
}

static struct state *random_state(uint64_t seed, struct workload *workload)
{
    struct state *state = state_new();
    *workload = (struct workload){.random = seed};
    for (int i = 0; i < ENTRIES; i++) {
        struct work *work = workload_next(workload, state);
        struct result result;
        state_apply(state, &work->entry, &result, NULL);
        free(work);
    }
    return state;
}

/* --- what is there --- */

#define SAME(field) assert_true(a->field == b->field)

static void assert_same_stat(const struct node_stat *a, const struct node_stat *b)
{
    SAME(id), SAME(parent), SAME(names), SAME(kind), SAME(mode), SAME(uid), SAME(gid), SAME(btime_ns), SAME(atime_ns);
    SAME(mtime_ns), SAME(ctime_ns), SAME(data_mtime_ns), SAME(czxid), SAME(mzxid), SAME(pzxid), SAME(change_zxid);
    SAME(version), SAME(cversion), SAME(aversion), SAME(ephemeral_owner), SAME(unborn_of), SAME(container);
    SAME(rewrites);
    SAME(ttl_ms), SAME(ttl_from_ns), SAME(size), SAME(children), SAME(subdirs), SAME(sequence), SAME(subtree_bytes);
    SAME(subtree_nodes), SAME(max_bytes), SAME(max_nodes), SAME(unborn_children), SAME(any_kind), SAME(no_data);
}

static void assert_told(const struct state *state, const struct query_item *item)
{
    struct node_stat stat;
    const struct node *parent = state_node(state, item->node.stat.parent);
    const struct node *node = parent == NULL ? state_node(state, ROOT_ID)
                                             : node_child(state, parent, item->node.name.at, item->node.name.len);
    assert_non_null(node);
    node_stat(node, &stat);
    assert_same_stat(&stat, &item->node.stat);
    assert_int_equal(item->node.data.len, stat.size);
    uint8_t *data = malloc(stat.size + 1);
    data_read(node_data(node), 0, data, stat.size);
    assert_memory_equal(data, item->node.data.at, stat.size);
    free(data);
    struct bytes xattrs = item->node.xattrs, name, value, known;
    size_t count = 0;
    for (; item_next_xattr(&xattrs, &name, &value); count++) {
        assert_true(node_xattr(node, name, &known));
        assert_int_equal(known.len, value.len);
        assert_memory_equal(known.at, value.at, value.len);
    }
    assert_false(node_xattr_at(node, count, &name, &value));
    assert_int_equal(node_policy(node).len, item->node.policy.len);
}

static void assert_tree_told(struct state *state, size_t step)
{
    struct bytes left = answer(state, below("", QUERY_ALL_BELOW, TELL_CONTENT), step);
    uint64_t count = 0;
    for (struct query_item item; query_next_item(&left, &item); count++)
        assert_told(state, &item);
    assert_int_equal(left.len, 0);
    assert_int_equal(count, state_nodes(state));
}

/* Each name of a random tree is returned once, with all its attributes and content. */
static void a_tree_is_told_as_it_is(void **unused)
{
    (void)unused;
    FOR_SEEDS (seed, 5) {
        struct workload workload;
        struct state *state = random_state(seed, &workload);
        assert_tree_told(state, 1000 * (1 + (seed - 1) % 5));
        state_free(state);
    }
}

/* Few random trees have more content than the first buffer takes. */
static void a_large_answer_is_whole(void **unused)
{
    (void)unused;
    static char text[LIMIT_DATA_BYTES];
    struct story *story = story_new();
    for (size_t i = 0; i <= ROOM / sizeof text; i++) {
        const char name[] = {(char)('a' + i), '\0'};
        memset(text, name[0], sizeof text - 1);
        assert_int_equal(story_make(story, name, KIND_FILE), ERR_OK);
        assert_int_equal(story_write(story, name, text), ERR_OK);
    }
    assert_tree_told(story->state, 100000);
    story_free(story);
}

static void depth_and_detail_are_kept_to(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    struct query_item item;
    story_session(story, 1);
    story_make(story, "d", KIND_DIRECTORY);
    story_make(story, "d/e", KIND_DIRECTORY);
    story_make(story, "d/e/f", KIND_FILE);
    story_make(story, "d/g", KIND_FILE);
    story_write(story, "d/g", "text");
    static const char *const names[] = {"d", "e", "g"};
    struct bytes left = answer(story->state, below("d", 1, TELL_LISTED), 7);
    for (size_t i = 0; i < 3; i++) {
        assert_true(query_next_item(&left, &item));
        assert_string_equal(item.node.name.at, names[i]);
        assert_int_equal(item.node.stat.mode, 0);
        assert_int_equal(item.node.data.len, 0);
    }
    assert_int_equal(item.node.stat.size, 4);
    assert_false(query_next_item(&left, &item));
    left = answer(story->state, below("d/e", 0, TELL_STAT), 1000);
    assert_true(query_next_item(&left, &item));
    assert_int_equal(item.node.stat.children, 1);
    assert_false(query_next_item(&left, &item));
    story_free(story);
}

static void what_is_not_there_is_refused(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    int code;
    story_session(story, 1);
    story_make(story, "f", KIND_FILE);
    static const struct {
        const char *path;
        int code;
    } cases[] = {{"g", ERR_NO_NODE}, {"f/g", ERR_NOT_DIR}, {"a//b", ERR_INVALID}, {"..", ERR_INVALID}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct query query = below(cases[i].path, 1, TELL_STAT);
        assert_null(query_begin(story->state, PRINCIPAL_MOUNT, &query, &code));
        assert_int_equal(code, cases[i].code);
    }
    story_free(story);
}

static void sessions_locks_and_digest_are_told(void **unused)
{
    (void)unused;
    struct workload workload;
    struct state *state = random_state(7, &workload);
    struct query_item item;
    struct session_info info;
    uint64_t id = 0;
    struct bytes left = answer(state, (struct query){.kind = QUERY_SESSIONS}, 100);
    while (state_next_session(state, &id, &info)) {
        assert_true(query_next_item(&left, &item));
        assert_true(item.session.id == info.id && item.session.locks == info.locks && item.session.pid == info.pid);
        assert_true(item.session.ephemerals == info.ephemerals && item.session.last_number == info.last_number);
        assert_string_equal(item.session.host, info.host);
    }
    assert_int_equal(left.len, 0);
    left = answer(state, (struct query){.kind = QUERY_LOCKS}, 100);
    for (id = 0; state_next_locked(state, &id);) {
        struct lock_info lock;
        assert_true(query_next_item(&left, &item) && item.kind == ITEM_LOCKED && item.locked.id == id);
        assert_int_equal(item.locked.path.len == 0, state_node(state, id) == NULL);
        for (struct lock_walk walk = {.id = id}; state_lock_next(state, &walk, &lock);) {
            assert_true(query_next_item(&left, &item) && item.kind == ITEM_LOCK);
            assert_true(item.lock.info.lock == lock.lock && item.lock.info.end == lock.end);
            assert_string_equal(item.lock.info.command, lock.command);
        }
    }
    assert_int_equal(left.len, 0);
    left = answer(state, (struct query){.kind = QUERY_STATE}, 100);
    assert_true(query_next_item(&left, &item) && item.kind == ITEM_STATE);
    assert_int_equal(item.state.digest, state_digest(state));
    assert_int_equal(item.state.zxid, state_zxid(state));
    state_free(state);
}

static const uint8_t reader_key[PRINCIPAL_KEY_BYTES] = {9};

/* The first grant also gives the principal its key. */
static uint64_t grant_reader(struct story *story, const char *path, bool first)
{
    struct op_grant op = {
        .name = {"reader", 6}, .at = story_at(path), .key = {reader_key, first ? sizeof reader_key : 0}};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_GRANT, .grant = op}), ERR_OK);
    return story->result.zxid;
}

/* A principal that may read one directory gets only that directory. It cannot even learn whether a name exists
 * elsewhere. */
static void a_result_stays_within_the_grants(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    struct query_item item;
    int code;
    story_version(story, STATE_VERSION);
    story_session(story, 1);
    story_make(story, "team", KIND_DIRECTORY);
    story_make(story, "team/f", KIND_FILE);
    story_make(story, "other", KIND_FILE);
    uint64_t reader = grant_reader(story, "team", true);
    static const char *const hidden[] = {"", "other", "missing", "missing/too"};
    for (size_t i = 0; i < sizeof hidden / sizeof hidden[0]; i++) {
        struct query query = below(hidden[i], 1, TELL_STAT);
        assert_null(query_begin(story->state, reader, &query, &code));
        assert_int_equal(code, ERR_ACCESS);
    }
    assert_null(query_begin(story->state, reader, &(struct query){.kind = QUERY_SESSIONS}, &code));
    struct query query = below("team/missing", 1, TELL_STAT);
    assert_null(query_begin(story->state, reader, &query, &code));
    assert_int_equal(code, ERR_NO_NODE);
    struct bytes left = answer_to(reader, story->state, below("team", 1, TELL_CONTENT), 100);
    assert_true(query_next_item(&left, &item) && query_next_item(&left, &item));
    assert_string_equal(item.node.name.at, "f");
    assert_int_equal(left.len, 0);
    story_free(story);
}

static size_t count_entries(struct bytes records)
{
    size_t count = 0;
    for (struct query_item item; query_next_item(&records, &item);)
        count += item.kind == ITEM_LOCK && item.lock.info.space == LOCK_ENTRY;
    return count;
}

/* The entries of one session come in steps, so those that end during the answer are not told any more. */
static void entries_are_listed_in_steps_and_within_the_grants(void **unused)
{
    (void)unused;
    enum { MANY = 1000 };
    const struct lifetime entry = {.ephemeral = true, .sequential = true};
    const struct query all = {.kind = QUERY_LOCKS, .depth = UINT32_MAX};
    struct story *story = story_new();
    story_version(story, STATE_VERSION);
    const uint64_t session = story_session(story, 1);
    story_make(story, "team", KIND_DIRECTORY);
    story_make(story, "other", KIND_DIRECTORY);
    story_make_as(story, "team/-a", KIND_FILE, entry);
    story_make_as(story, "team/-lasting", KIND_FILE, (struct lifetime){.sequential = true});
    story_make_as(story, "team/since-1700000000", KIND_FILE, (struct lifetime){.ephemeral = true});
    for (int i = 0; i < MANY; i++)
        story_make_as(story, "other/-b", KIND_FILE, entry);
    const uint64_t reader = grant_reader(story, "team", true);
    assert_int_equal(count_entries(answer(story->state, all, 4096)), MANY + 1);
    assert_int_equal(count_entries(answer(story->state, (struct query){.kind = QUERY_LOCKS}, 100)), 0);
    assert_int_equal(count_entries(answer_to(reader, story->state, all, 100)), 1);
    const struct query of_team = {.kind = QUERY_LOCKS, .at = story_at("team"), .depth = 1};
    assert_int_equal(count_entries(answer(story->state, of_team, 100)), 1);

    int code;
    size_t len = 0, part;
    bool last = false;
    struct query_cursor *cursor = query_begin(story->state, PRINCIPAL_MOUNT, &all, &code);
    for (; !last; len += part) {
        if (len == 1000)
            story_close(story, session);
        assert_int_equal(query_read(cursor, room + len, 100, &part, &last), ERR_OK);
    }
    query_end(cursor);
    assert_in_range(count_entries((struct bytes){room, len}), 1, 20);
    story_free(story);
}

/* --- the past --- */

/* team/{kept,taken,gone}, of which `taken` then moves out of the reader's reach, and `gone` is deleted. */
static struct story *story_of_team(bool granted, bool later, uint64_t *reader)
{
    struct story *story = story_new();
    story_version(story, STATE_VERSION);
    story_session(story, 1);
    story_make(story, "team", KIND_DIRECTORY);
    story_make(story, "team/kept", KIND_FILE);
    story_make(story, "team/taken", KIND_FILE);
    story_make(story, "team/gone", KIND_FILE);
    if (granted)
        *reader = grant_reader(story, "team", true);
    if (!later)
        return story;
    assert_int_equal(story_rename(story, "team/taken", "taken"), ERR_OK);
    assert_int_equal(story_delete(story, "team/gone"), ERR_OK);
    if (!granted)
        *reader = grant_reader(story, "team", true);
    return story;
}

/* Returns the names in the result of a QUERY_PAST, or the error. A '-' marks a name whose content is withheld. */
static const char *names_of(struct story *then, struct story *now, uint64_t principal, const char *path,
                            uint64_t max_bytes)
{
    static char names[256];
    struct query query = below(path, QUERY_ALL_BELOW, TELL_CONTENT);
    int code;
    size_t len;
    bool last;
    query.kind = QUERY_PAST;
    query.max_bytes = max_bytes;
    *names = '\0';
    struct query_cursor *cursor = query_begin_past(then->state, now->state, principal, &query, &code);
    if (cursor == NULL)
        return error_name(code);
    code = query_read(cursor, room, ROOM, &len, &last);
    query_end(cursor);
    if (code != ERR_OK)
        return error_name(code);
    struct bytes left = {room, len};
    size_t used = 0;
    for (struct query_item item; query_next_item(&left, &item);)
        used += (size_t)snprintf(names + used, sizeof names - used, "%s%s ", item.node.has_content ? "" : "-",
                                 (const char *)item.node.name.at);
    return names;
}

static const char *names_then(struct story *then, struct story *now, uint64_t principal, uint64_t max_bytes)
{
    return names_of(then, now, principal, "team", max_bytes);
}

/* A key gets no znode that has left its grants since, and no state from before its grant. A key that may read
 * everything gets everything. */
static void the_past_stays_within_the_grants(void **unused)
{
    (void)unused;
    uint64_t reader = 0;
    struct story *then = story_of_team(true, false, &reader), *now = story_of_team(true, true, &reader);
    assert_string_equal(names_then(then, now, PRINCIPAL_MOUNT, 0), "team kept taken gone ");
    assert_string_equal(names_then(then, now, reader, 0), "team kept gone ");
    assert_string_equal(names_then(then, now, PRINCIPAL_MOUNT, 100), "TOO_BIG");
    assert_string_equal(names_then(then, now, reader, 100), "TOO_BIG");
    assert_string_equal(names_of(then, now, reader, "team/gone", 0), "gone ");
    assert_string_equal(names_of(then, now, reader, "team/taken", 0), "NO_NODE");
    assert_string_equal(names_of(then, now, reader, "team/never", 0), "NO_NODE");
    assert_string_equal(names_of(then, now, reader, "gone", 0), "ACCESS");
    assert_int_equal(story_rename(now, "team", "other"), ERR_OK);
    assert_string_equal(names_then(then, now, PRINCIPAL_MOUNT, 0), "team kept taken gone ");
    assert_string_equal(names_then(then, now, reader, 0), "ACCESS");
    story_free(then);
    story_free(now);
    then = story_of_team(false, false, &reader);
    now = story_of_team(false, true, &reader);
    assert_string_equal(names_then(then, now, reader, 0), "ACCESS");
    grant_reader(now, "", false);
    assert_string_equal(names_then(then, now, reader, 0), "team kept taken gone ");
    story_free(then);
    story_free(now);
}

static void set_mode(struct story *story, const char *path, uint32_t mode)
{
    const struct op_set_attr op = {.at = story_at(path), .mask = ATTR_MODE, .mode = mode};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_SET_ATTR, .set_attr = op}), ERR_OK);
}

/* The modes of now and the modes of then both restrict the user. */
static void the_modes_restrict_a_users_result(void **unused)
{
    (void)unused;
    uint64_t reader = 0;
    struct story *then = story_of_team(false, false, &reader), *now = story_of_team(false, false, &reader);
    struct op_grant op = {
        .name = {"reader", 6}, .at = story_at("team"), .key = {reader_key, sizeof reader_key}, .fixed = true, .uid = 9};
    for (int i = 0; i < 2; i++) {
        struct story *story = i == 0 ? then : now;
        story_make(story, "team/in", KIND_DIRECTORY);
        story_make(story, "team/in/file", KIND_FILE);
        set_mode(story, "team", 0755);
        set_mode(story, "team/kept", i == 0 ? 0600 : 0644);
        set_mode(story, "team/taken", i == 0 ? 0644 : 0600);
        set_mode(story, "team/gone", 0644);
        set_mode(story, "team/in", i == 0 ? 0700 : 0755);
        set_mode(story, "team/in/file", 0644);
    }
    assert_int_equal(story_apply(then, (struct request){.kind = OP_GRANT, .grant = op}), ERR_OK);
    assert_int_equal(story_apply(now, (struct request){.kind = OP_GRANT, .grant = op}), ERR_OK);
    reader = now->result.zxid;
    assert_string_equal(names_then(then, now, reader, 0), "team -kept -taken gone -in ");
    assert_int_equal(story_delete(now, "team/kept"), ERR_OK);
    assert_string_equal(names_then(then, now, reader, 0), "team -kept -taken gone -in ");
    story_free(then);
    story_free(now);
}

/* A client that installs a result finds the same znodes as in the tree itself. */
static void what_was_told_is_a_view(void **unused)
{
    (void)unused;
    uint64_t links = 0;
    FOR_SEEDS (seed, 5) {
        struct workload workload;
        struct state *state = random_state(seed, &workload), *view;
        const struct node *name;
        uint64_t count = 0;
        struct bytes item = answer(state, below("", QUERY_ALL_BELOW, TELL_CONTENT), 100000);
        assert_int_equal(query_view(item, 7, &view), ERR_OK);
        assert_int_equal(state_zxid(view), 7);
        for (uint64_t cursor = 0; (name = state_each_name(view, &cursor)) != NULL; count++) {
            struct node_stat seen, stat;
            node_stat(name, &seen);
            const struct node *parent = state_node(state, seen.parent), *real = state_node(state, ROOT_ID);
            if (parent != NULL)
                real = node_child(state, parent, node_name(name).at, node_name(name).len);
            assert_non_null(real);
            node_stat(real, &stat);
            seen.subtree_bytes = stat.subtree_bytes; /* Views receive these sums in separate records. */
            seen.subtree_nodes = stat.subtree_nodes;
            assert_same_stat(&stat, &seen);
            assert_int_equal(data_hash(node_data(name)), data_hash(node_data(real)));
            assert_int_equal(node_acl(name).len, node_acl(real).len);
            assert_int_equal(node_policy(name).len, node_policy(real).len);
            links += stat.names > 1;
        }
        assert_int_equal(count, state_names_here(state));
        state_free(view);
        state_free(state);
    }
    assert_true(links > 0);
}

/* --- while it changes --- */

struct places {
    uint64_t parent[IDS]; /* the parent of each name, by id; 0: there is none */
    unsigned item[IDS];
    bool moved[IDS]; /* The name, or a directory above it, has moved since the walk began. */
};

static void note_places(const struct state *state, uint64_t *parents)
{
    struct node_stat stat;
    memset(parents, 0, IDS * sizeof *parents);
    uint64_t cursor = 0;
    for (const struct node *node; (node = state_each_name(state, &cursor)) != NULL;) {
        node_stat(node, &stat);
        assert_true(cursor < IDS);
        parents[cursor] = stat.parent;
    }
}

/* A refused entry may have moved a name and put it back. That also counts as a move. */
static void note_moves(const struct state *state, struct places *places)
{
    static uint64_t now[IDS];
    note_places(state, now);
    for (uint64_t id = 1; id < IDS; id++)
        places->moved[id] |= now[id] != places->parent[id];
}

static bool is_unmoved(const struct places *places, uint64_t id)
{
    for (; id > ROOT_ID; id = places->parent[id])
        if (places->moved[id])
            return false;
    return id == ROOT_ID;
}

/* A name that stays in its place is returned, although other names come, go and move around it. */
static void what_stays_is_told(void **unused)
{
    (void)unused;
    struct places *places = calloc(1, sizeof *places);
    uint64_t unmoved = 0;
    FOR_SEEDS (seed, 40) {
        struct workload workload;
        struct state *state = random_state(seed, &workload);
        struct query query = below("", QUERY_ALL_BELOW, TELL_LISTED);
        size_t len = 0, part;
        bool last = false;
        int code;
        memset(places, 0, sizeof *places);
        note_places(state, places->parent);
        struct query_cursor *cursor = query_begin(state, PRINCIPAL_MOUNT, &query, &code);
        while (!last) {
            assert_int_equal(query_read(cursor, room + len, 64, &part, &last), ERR_OK);
            len += part;
            struct work *work = workload_next(&workload, state);
            struct result result;
            state_apply(state, &work->entry, &result, NULL);
            free(work);
            note_moves(state, places);
        }
        query_end(cursor);
        struct bytes left = {room, len};
        for (struct query_item item; query_next_item(&left, &item);)
            places->item[item.node.stat.id]++;
        assert_int_equal(left.len, 0);
        for (uint64_t id = 1; id < IDS; id++) {
            const struct node *node = state_node(state, id);
            if (node == NULL || places->parent[id] == 0 || !is_unmoved(places, id))
                continue;
            assert_true(places->item[id] > 0);
            unmoved++;
        }
        state_free(state);
    }
    assert_true(unmoved > 1000);
    free(places);
}

static void a_top_that_goes_ends_the_answer(void **unused)
{
    (void)unused;
    struct story *story = story_new();
    struct query query = below("d", 1, TELL_LISTED);
    size_t len;
    bool last;
    int code;
    story_session(story, 1);
    story_make(story, "d", KIND_DIRECTORY);
    struct query_cursor *cursor = query_begin(story->state, PRINCIPAL_MOUNT, &query, &code);
    assert_int_equal(query_read(cursor, room, 10, &len, &last), ERR_OK);
    assert_int_equal(story_delete(story, "d"), ERR_OK);
    assert_int_equal(query_read(cursor, room, 1000, &len, &last), ERR_BUSY);
    query_end(cursor);
    story_free(story);
}

/* --- an answer from nowhere --- */

static void damaged_answers_do_no_harm(void **unused)
{
    (void)unused;
    struct workload workload;
    struct state *state = random_state(3, &workload);
    static const enum query_kind kinds[] = {QUERY_NODES, QUERY_SESSIONS, QUERY_LOCKS, QUERY_STATE};
    size_t refused = 0;
    for (uint64_t round = 0; round < 400; round++) {
        struct query query = below("", QUERY_ALL_BELOW, TELL_CONTENT);
        query.kind = kinds[round % 4];
        struct bytes left = answer(state, query, 100000);
        if (left.len == 0)
            continue;
        uint8_t *copy = malloc(left.len); /* so that a sanitizer sees its end */
        memcpy(copy, left.at, left.len);
        for (int i = 0; i < 10; i++)
            copy[workload_random(&workload, left.len < 2000 ? left.len : 2000)] ^=
                (uint8_t)workload_random(&workload, 256);
        left.at = copy;
        struct state *view;
        if (query_view(left, 1, &view) == ERR_OK)
            state_free(view);
        for (struct query_item item; query_next_item(&left, &item);)
            continue;
        refused += left.len > 0;
        free(copy);
    }
    assert_true(refused > 100);
    state_free(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_tree_is_told_as_it_is),
        cmocka_unit_test(a_large_answer_is_whole),
        cmocka_unit_test(depth_and_detail_are_kept_to),
        cmocka_unit_test(what_is_not_there_is_refused),
        cmocka_unit_test(sessions_locks_and_digest_are_told),
        cmocka_unit_test(a_result_stays_within_the_grants),
        cmocka_unit_test(entries_are_listed_in_steps_and_within_the_grants),
        cmocka_unit_test(the_past_stays_within_the_grants),
        cmocka_unit_test(the_modes_restrict_a_users_result),
        cmocka_unit_test(what_was_told_is_a_view),
        cmocka_unit_test(what_stays_is_told),
        cmocka_unit_test(a_top_that_goes_ends_the_answer),
        cmocka_unit_test(damaged_answers_do_no_harm),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
