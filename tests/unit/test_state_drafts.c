/* Large files and requests: drafts, the limit of files, and how views get large content. */
/* Label: slow */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "proto/base/memory.h"
#include "proto/codec.h"
#include "replica/state/access/access.h"
#include "replica/state/apply/split.h"
#include "replica/state/internal.h"
#include "replica/state/load/loader.h"
#include "replica/state/tree_limit.h"
#include "replica/view/subscriptions.h"
#include "replica/view/view_read.h"
#include "tests/support/state_client.h"

enum { LARGE = LIMIT_DATA_BYTES + 100 * KIB + 7, OLDER_VERSION = STATE_VERSION_DRAFTS - 1 };

static uint8_t *noise; /* LIMIT_DRAFT_BYTES */
static struct subscriptions *subscriptions;

static int begin_story(void **state)
{
    struct story *story = *state = story_new();
    subscriptions = subscriptions_new();
    story_version(story, STATE_VERSION);
    story_session(story, 1);
    return 0;
}

static int end_story(void **state)
{
    subscriptions_free(subscriptions);
    story_free(*state);
    return 0;
}

/* --- sending --- */

/* Applies a request as it comes out of the codec, and passes the entry to the subscribers. */
static int apply_one(struct story *story, const struct request *request)
{
    struct buffer encoded = {0};
    struct arena *arena = arena_new();
    struct request decoded;
    assert_int_equal(encode_request(request, &encoded), ERR_OK);
    assert_int_equal(decode_request((struct bytes){encoded.at, encoded.len}, arena, &decoded), ERR_OK);
    state_watch(story->state, subscriptions_touches(subscriptions));
    const int code = story_apply(story, decoded);
    const struct entry entry = {story->result.zxid, .session = story->session, .number = story->changes.number};
    subscriptions_applied(subscriptions, story->state, &entry, &story->result, &story->changes);
    state_watch(story->state, NULL);
    arena_free(arena);
    buffer_free(&encoded);
    return code;
}

/* Applies the requests of a split from `from` up to `until`, and returns the last code. -1 stands for the last request.
 */
static int apply_range(struct story *story, struct request request, int from, int until)
{
    struct split *split;
    int code = split_new(&request, &split);
    if (split == NULL)
        return code == ERR_OK ? apply_one(story, &request) : code;
    const int count = (int)split_count(split);
    for (int i = from < 0 ? count + from : from; i <= (until < 0 ? count + until : until); i++) {
        struct request part;
        split_request(split, (size_t)i, &part);
        code = apply_one(story, &part);
    }
    split_free(split);
    return code;
}

static int apply_all(struct story *story, struct request request)
{
    return apply_range(story, request, 0, -1);
}

static struct request creation(const char *path, size_t len)
{
    return (struct request){.kind = OP_CREATE,
                            .create = {.at = story_at(path), .kind = KIND_FILE, .data = {noise, len}}};
}

static struct request writing(const char *path, const struct edit *edits, size_t count)
{
    return (struct request){.kind = OP_WRITE, .write = {story_at(path), NO_VERSION_CHECK, edits, .count = count}};
}

static int replace(struct story *story, const char *path, size_t from, size_t len)
{
    const struct edit edits[] = {{.kind = EDIT_TRUNCATE}, {EDIT_PUT, 0, {noise + from, len}}};
    return apply_all(story, writing(path, edits, 2));
}

static int resize(struct story *story, const char *path, uint64_t size)
{
    return apply_all(story, writing(path, &(struct edit){.kind = EDIT_TRUNCATE, .offset = size}, 1));
}

static int set_limits(struct story *story, struct op_set_limits op)
{
    return apply_all(story, (struct request){.kind = OP_SET_LIMITS, .set_limits = op});
}

static int limit_files(struct story *story, uint64_t bytes)
{
    return set_limits(story, (struct op_set_limits){.mask = LIMITS_FILE, .file_bytes = bytes});
}

static const struct node *node_at(const struct state *state, const char *path)
{
    int code;
    const struct node *node = state_find(state, story_at(path), &code);
    assert_non_null(node);
    return node;
}

static void expect_data(const struct state *state, const char *path, const uint8_t *bytes, size_t len)
{
    const struct data *data = node_data(node_at(state, path));
    struct data *expected = data_new(bytes, len);
    uint8_t *read = mem_alloc(len + 1);
    assert_int_equal(data_read(data, 0, read, len + 1), len);
    assert_true(memcmp(read, bytes, len) == 0 && data_hash(data) == data_hash(expected));
    data_unref(expected);
    free(read);
}

/* --- drafts --- */

static void the_largest_file_is_one_change(void **state)
{
    struct story *story = *state;
    const struct edit edits[] = {{.kind = EDIT_TRUNCATE}, {EDIT_PUT, 0, {noise + 1, LIMIT_FILE_BYTES}}};
    assert_int_equal(apply_all(story, creation("f", LARGE)), ERR_OK);
    assert_int_equal(apply_range(story, writing("f", edits, 2), 0, -2), ERR_OK);
    assert_int_equal(story->changes.count, 0);
    expect_data(story->state, "f", noise, LARGE);
    story_reload(story);
    assert_true(story->state->draft_bytes > LIMIT_FILE_BYTES);
    assert_int_equal(apply_range(story, writing("f", edits, 2), -1, -1), ERR_OK);
    assert_int_equal(story->changes.count, 1);
    assert_int_equal(story_stat(story, "f").version, 1);
    assert_int_equal(story->state->draft_bytes, 0);
    story_reload(story);
    expect_data(story->state, "f", noise + 1, LIMIT_FILE_BYTES);
    assert_int_equal(apply_all(story, writing("f", &(struct edit){EDIT_APPEND, 0, {"x", 1}}, 1)), ERR_TOO_BIG);
    assert_int_equal(apply_all(story, creation("g", LIMIT_FILE_BYTES + 1)), ERR_TOO_BIG);
}

static void a_body_can_go_anywhere_in_a_file(void **state)
{
    struct story *story = *state;
    const struct edit edits[] = {{EDIT_PUT, 5, {noise + 9, LARGE}}, {EDIT_APPEND, 0, {noise + 9 + LARGE, 3}}};
    assert_int_equal(apply_all(story, creation("f", 0)), ERR_OK);
    assert_int_equal(replace(story, "f", 4, 10), ERR_OK);
    assert_int_equal(apply_all(story, writing("f", edits, 2)), ERR_OK);
    expect_data(story->state, "f", noise + 4, LARGE + 8);
    assert_int_equal(apply_all(story, writing("f", &(struct edit){EDIT_APPEND, 0, {noise + LARGE + 12, LARGE}}, 1)),
                     ERR_OK);
    expect_data(story->state, "f", noise + 4, 2 * LARGE + 8);
    assert_int_equal(apply_all(story, writing("f", &(struct edit){EDIT_PUT, 0, {noise + 4, LARGE}}, 1)), ERR_OK);
    expect_data(story->state, "f", noise + 4, 2 * LARGE + 8);
}

static void a_multi_with_long_paths_is_all_or_nothing(void **state)
{
    enum { OPS = LIMIT_LARGE_MULTI, NAME_BYTES = 120, DATA_BYTES = 300 };
    struct story *story = *state;
    struct request *ops = mem_array(OPS, sizeof *ops);
    char *names = mem_array(OPS, NAME_BYTES + 1);
    assert_int_equal(client_set_acl(story, "", acl_of("rwcda world:anyone"), 7), ERR_OK);
    client_session(story, 2, "ip:10.0.0.1");
    for (size_t i = 0; i < OPS; i++) {
        char *name = names + i * (NAME_BYTES + 1);
        snprintf(name, NAME_BYTES + 1, "%0*zu", NAME_BYTES, i % (OPS - 1));
        ops[i] = creation(name, DATA_BYTES);
        ops[i].create.data.at = noise + i;
    }
    assert_int_equal(apply_all(story, (struct request){.kind = OP_MULTI, .multi = {ops, OPS}}), ERR_EXISTS);
    assert_int_equal(story->result.failed, OPS - 1);
    assert_int_equal(state_nodes(story->state), 1);
    assert_int_equal(apply_all(story, (struct request){.kind = OP_MULTI, .multi = {ops, OPS - 1}}), ERR_OK);
    for (size_t i = 0; i < OPS - 1; i++)
        expect_data(story->state, ops[i].create.at.path.at, noise + i, DATA_BYTES);
    free(names);
    free(ops);
}

static void paths_have_no_more_levels_than_fit_into_an_entry(void **state)
{
    enum { LEVELS = 2000, OPS = LIMIT_REQUEST_BYTES / 2 / LEVELS + 1 };
    static char path[2 * LEVELS + 2];
    static struct request ops[OPS];
    for (size_t i = 0; i < sizeof path - 1; i++)
        path[i] = i % 2 ? '/' : 'd';
    for (size_t i = 0; i < OPS; i++)
        ops[i] = (struct request){.kind = OP_CHECK,
                                  .check = {.at = story_at(path), .version = NO_VERSION_CHECK, .must_not_exist = true}};
    assert_int_equal(apply_all(*state, (struct request){.kind = OP_MULTI, .multi = {ops, OPS - 1}}), ERR_OK);
    assert_int_equal(apply_all(*state, (struct request){.kind = OP_MULTI, .multi = {ops, OPS}}), ERR_TOO_BIG);
}

static void a_draft_that_is_not_finished_leaves_nothing(void **state)
{
    struct story *story = *state;
    const struct request request = creation("f", LARGE);
    const struct request endings[] = {
        {.kind = OP_NOOP},
        {.kind = OP_DRAFT, .draft = {LARGE, 1, {"x", 1}}},
        {.kind = OP_CREATE, .drafted = 1, .create = {.at = story_at(""), .kind = KIND_FILE}},
        {.kind = OP_CLOSE_SESSION, .close_session = {story->session, CLOSE_BY_OWNER}}};
    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
        assert_int_equal(apply_range(story, request, 1, -1), ERR_INVALID);
        assert_int_equal(apply_range(story, request, 0, 2), ERR_OK);
        assert_true(story->state->draft_bytes > LARGE);
        apply_one(story, &endings[i]);
        assert_int_equal(story->state->draft_bytes, 0);
        assert_int_equal(state_nodes(story->state), 1);
    }
    const uint64_t client = client_session(story, 2, "ip:10.0.0.1");
    assert_int_equal(apply_range(story, request, 0, 2), ERR_OK);
    story->session = 0;
    apply_one(story,
              &(struct request){.kind = OP_TAKE_SESSION, .take_session = {client, 5000, {"ip:10.0.0.2", 12}, 1, 0}});
    assert_int_equal(story->result.code, ERR_OK);
    assert_int_equal(story->state->draft_bytes, 0);
}

static void a_request_beside_a_draft_leaves_the_draft(void **state)
{
    struct story *story = *state;
    struct request small = creation("small", 3);
    small.beside_draft = true;
    assert_int_equal(apply_range(story, creation("f", LARGE), 0, 2), ERR_OK);
    assert_int_equal(apply_one(story, &small), ERR_OK);
    assert_int_equal(apply_one(story, &small), ERR_EXISTS);
    assert_int_equal(apply_range(story, creation("f", LARGE), 3, -1), ERR_OK);
    expect_data(story->state, "f", noise, LARGE);
    assert_int_equal(story->state->draft_bytes, 0);
}

static void a_snapshot_has_the_draft_of_its_moment(void **state)
{
    struct story *story = *state;
    const struct request request = creation("f", LARGE);
    assert_int_equal(apply_range(story, request, 0, 3), ERR_OK);
    struct snapshot_cursor *cursor = snapshot_begin(story->state);
    struct snapshot_loader *loader = loader_new();
    assert_int_equal(apply_range(story, request, 4, -1), ERR_OK);
    uint8_t part[5000];
    for (size_t len; (len = snapshot_read(cursor, part, sizeof part)) > 0;)
        assert_int_equal(loader_feed(loader, part, len), ERR_OK);
    snapshot_end(cursor);
    const uint64_t digest = state_digest(story->state);
    state_free(story->state);
    assert_int_equal(loader_finish(loader, &story->state), ERR_OK);
    assert_int_equal(apply_range(story, request, 4, -1), ERR_OK);
    assert_int_equal(state_digest(story->state), digest);
}

static void malformed_drafts_are_refused(void **state)
{
    struct story *story = *state;
    /* The fields of a creation are its path, its data, its ACL list and its long name. */
    const struct {
        struct bytes draft;
        uint32_t rest;
        enum node_kind kind;
        int code;
    } cases[] = {
        {{"ab\1\0\0\0f\377\377\377\377\0\0\0\0\0\0\0\0", 19}, 17, KIND_SYMLINK, ERR_INVALID},
        {{"ab\377\377\377\377\0\0\0\0\0\0\0\0\0\0\0\0", 18}, 16, KIND_FILE, ERR_INVALID},
        {{"ab\1\0\0\0f\0\0\0\0\0\0\0\0\0\0\0\0", 19}, 17, KIND_FILE, ERR_INVALID},
        {{"ab\1\0\0\0f\377\377\377\377\1\0\0\0\0\0\0\0", 19}, 17, KIND_FILE, ERR_INVALID},
        {{"ab\1\0\0\0/\377\377\377\377\0\0\0\0\0\0\0\0", 19}, 17, KIND_FILE, ERR_INVALID},
        {{"ab\1\0\0\0f\377\377\377\377\0\0\0\0\0\0\0\0", 19}, 20, KIND_FILE, ERR_INVALID},
        {{"ab\1\0\0\0f\377\377\377\377\0\0\0\0\0\0\0\0", 19}, 17, KIND_FILE, ERR_OK},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct request part = {.kind = OP_DRAFT, .draft = {(uint32_t)cases[i].draft.len, 0, cases[i].draft}};
        const struct request last = {
            .kind = OP_CREATE, .drafted = cases[i].rest, .create = {.at = story_at(""), .kind = cases[i].kind}};
        assert_int_equal(apply_one(story, &part), ERR_OK);
        assert_int_equal(apply_one(story, &last), cases[i].code);
    }
    assert_string_equal(story_text(story, "f"), "ab");
    assert_int_equal(apply_one(story, &(struct request){.kind = OP_DRAFT, .draft = {1, 0, {"ab", 2}}}), ERR_INVALID);
    assert_int_equal(
        apply_one(story, &(struct request){.kind = OP_DRAFT, .draft = {LIMIT_DRAFT_BYTES + 1, 0, {"a", 1}}}),
        ERR_TOO_BIG);
}

/* --- limits --- */

static void a_full_tree_has_room_for_one_draft(void **state)
{
    struct story *story = *state;
    const uint64_t first = story->session;
    assert_int_equal(apply_all(story, creation("f", LARGE)), ERR_OK);
    set_limits(story, (struct op_set_limits){.mask = LIMITS_TREE, .tree_bytes = state_tree_bytes(story->state)});
    assert_int_equal(apply_all(story, creation("g", LARGE)), ERR_TREE_FULL);
    assert_int_equal(apply_range(story, creation("g", LIMIT_FILE_BYTES), 0, 0), ERR_OK);
    const uint64_t second = story_session(story, 2);
    assert_int_equal(apply_range(story, creation("g", LARGE), 0, 1), ERR_TREE_FULL);
    story_reload(story);
    assert_int_equal(story_close(story, first), ERR_OK);
    story->session = second;
    assert_int_equal(apply_range(story, creation("g", LARGE), 2, -1), ERR_TREE_FULL);
    assert_int_equal(replace(story, "f", 1, LARGE), ERR_OK);
}

static void grant_session(struct story *story, uint8_t nonce, const char *name, bool write)
{
    const uint8_t key[PRINCIPAL_KEY_BYTES] = {(uint8_t)*name};
    uint8_t found[PRINCIPAL_KEY_BYTES];
    struct request open = {.kind = OP_CREATE_SESSION, .create_session = {.nonce = {nonce}, .timeout_ms = 10000}};
    story_session(story, 1);
    story_apply(story,
                (struct request){.kind = OP_GRANT,
                                 .grant = {bytes_of_text(name), story_at("d"), write, .key = {key, sizeof key}}});
    assert_true(state_principal_key(story->state, principal_key_name(key), &open.create_session.principal, found));
    story->session = 0;
    assert_int_equal(story_apply(story, open), ERR_OK);
    story->session = story->result.id;
}

static void grants_and_quotas_hold_for_drafts(void **state)
{
    struct story *story = *state;
    assert_int_equal(story_make(story, "d", KIND_DIRECTORY), ERR_OK);
    assert_int_equal(story_quota(story, "d", LARGE, 0), ERR_OK);
    set_limits(story, (struct op_set_limits){.mask = LIMITS_TREE, .tree_bytes = 3 * (uint64_t)LIMIT_FILE_BYTES});
    grant_session(story, 2, "reader", false);
    assert_int_equal(apply_range(story, creation("d/f", LARGE), 0, 0), ERR_ACCESS);
    assert_int_equal(story->state->draft_bytes, 0);
    grant_session(story, 3, "writer", true);
    assert_int_equal(apply_all(story, creation("f", LARGE)), ERR_ACCESS);
    assert_int_equal(apply_all(story, creation("d/f", LARGE + 1)), ERR_QUOTA);
    assert_int_equal(apply_all(story, creation("d/f", LARGE)), ERR_OK);
    assert_int_equal(apply_range(story, creation("d/g", LIMIT_FILE_BYTES), 0, 0), ERR_OK);
    grant_session(story, 4, "writer", true);
    assert_int_equal(apply_range(story, creation("d/g", LIMIT_FILE_BYTES), 0, 0), ERR_TREE_FULL);
    grant_session(story, 5, "other", true);
    assert_int_equal(apply_range(story, creation("d/g", LIMIT_FILE_BYTES), 0, 0), ERR_OK);
}

static void a_lower_limit_stops_only_growth(void **state)
{
    struct story *story = *state;
    assert_int_equal(apply_all(story, creation("f", LARGE)), ERR_OK);
    assert_int_equal(limit_files(story, LIMIT_FILE_MIN_BYTES - 1), ERR_INVALID);
    assert_int_equal(limit_files(story, LIMIT_FILE_BYTES + 1), ERR_TOO_BIG);
    assert_int_equal(limit_files(story, 10000), ERR_OK);
    story_reload(story);
    assert_int_equal(state_file_limit(story->state), 10000);
    assert_int_equal(apply_all(story, creation("g", 10001)), ERR_TOO_BIG);
    assert_int_equal(apply_all(story, creation("g", 10000)), ERR_OK);
    assert_int_equal(resize(story, "g", 10001), ERR_TOO_BIG);
    assert_int_equal(replace(story, "f", 1, LARGE + 1), ERR_TOO_BIG);
    assert_int_equal(replace(story, "f", 1, LARGE), ERR_OK);
    assert_int_equal(limit_files(story, 0), ERR_OK);
    assert_int_equal(resize(story, "g", LIMIT_FILE_BYTES), ERR_OK);
}

static void an_earlier_version_keeps_its_rules(void **state)
{
    struct story *story = *state;
    const struct edit detour[] = {{EDIT_APPEND, 0, {"x", 1}}, {.kind = EDIT_TRUNCATE}};
    const struct request large = creation("g", LARGE);
    state_free(story->state);
    story->state = state_new();
    story_version(story, OLDER_VERSION);
    story_session(story, 1);
    assert_int_equal(state_file_limit(story->state), LIMIT_DATA_BYTES);
    assert_int_equal(resize(story, "missing", LIMIT_DATA_BYTES + 1), ERR_TOO_BIG);
    assert_int_equal(story_apply(story, creation("f", LIMIT_DATA_BYTES)), ERR_OK);
    assert_int_equal(apply_all(story, writing("f", detour, 2)), ERR_TOO_BIG);
    assert_int_equal(limit_files(story, 10000), ERR_INVALID);
    assert_int_equal(apply_all(story, large), ERR_INVALID);
}

/* --- views --- */

struct viewer {
    struct subscriber *subscriber;
    struct state *view;
    struct view_step step;
};

/* Installs all that the viewer is owed, and returns how many bytes that were. */
static size_t catch_up(const struct story *story, struct viewer *viewer)
{
    struct view_bytes records = {0};
    while (subscriber_work(subscriptions, viewer->subscriber, story->state) ||
           subscriber_has_unsent(viewer->subscriber)) {
        const struct bytes owed = subscriber_owed(viewer->subscriber);
        assert_true(owed.len <= 2 * LIMIT_DATA_BYTES + KIB);
        view_append(&records, owed);
        subscriber_sent(subscriptions, viewer->subscriber, owed.len);
    }
    const size_t all = records.len;
    for (size_t done = 0, len; done < all; done += len) {
        assert_int_equal(view_step_len((struct bytes){records.at + done, all - done}, &len), ERR_OK);
        assert_int_equal(view_install(viewer->view, (struct bytes){records.at + done, len}, &viewer->step), ERR_OK);
    }
    view_bytes_free(&records);
    return all;
}

static struct viewer open_viewer(struct story *story, bool may_lack_content)
{
    const uint64_t writer = story->session;
    struct viewer viewer = {subscriber_new(subscriptions, story->state, story_session(story, 9), NULL, NULL),
                            .view = view_new()};
    story->session = writer;
    if (may_lack_content)
        subscriber_allow_absent(viewer.subscriber);
    assert_int_equal(subscriber_ask(viewer.subscriber, SUBSCRIBE_NAMES, ROOT_ID, 1), ERR_OK);
    catch_up(story, &viewer);
    return viewer;
}

static void close_viewer(struct viewer *viewer)
{
    subscriber_free(subscriptions, viewer->subscriber);
    view_step_free(&viewer->step);
    state_free(viewer->view);
}

static void a_view_gets_large_content_in_slices_when_it_asks(void **state)
{
    struct story *story = *state;
    assert_int_equal(apply_all(story, creation("f", LARGE)), ERR_OK);
    struct viewer viewer = open_viewer(story, true);
    assert_true(data_is_absent(node_data(node_at(viewer.view, "f"))));
    assert_int_equal(subscriber_ask(viewer.subscriber, SUBSCRIBE_CONTENT, story_stat(story, "f").id, 2), ERR_OK);
    catch_up(story, &viewer);
    expect_data(viewer.view, "f", noise, LARGE);
    assert_int_equal(replace(story, "f", 1, LARGE), ERR_OK);
    assert_int_equal(replace(story, "f", 2, LIMIT_FILE_BYTES - 1), ERR_OK);
    assert_false(subscriber_lags(subscriptions, viewer.subscriber));
    catch_up(story, &viewer);
    apply_all(story, writing("f", &(struct edit){EDIT_APPEND, 0, {noise + LIMIT_FILE_BYTES + 1, 1}}, 1));
    assert_in_range(catch_up(story, &viewer), 1, 2 * LIMIT_BLOCK_BYTES);
    expect_data(viewer.view, "f", noise + 2, LIMIT_FILE_BYTES);
    assert_int_equal(limit_files(story, 10000), ERR_OK);
    catch_up(story, &viewer);
    assert_int_equal(state_file_limit(viewer.view), 10000);
    assert_int_equal(limit_files(story, 0), ERR_OK);
    for (size_t owed = 0; owed <= SUBSCRIBER_INSERTED_BYTES; owed += LIMIT_FILE_BYTES) {
        assert_false(subscriber_must_restart(viewer.subscriber));
        assert_true(resize(story, "f", 0) == ERR_OK && resize(story, "f", LIMIT_FILE_BYTES) == ERR_OK);
    }
    assert_true(subscriber_must_restart(viewer.subscriber));
    close_viewer(&viewer);
}

static void a_listing_leaves_out_large_neighbours(void **state)
{
    struct story *story = *state;
    assert_int_equal(apply_all(story, creation("small", 4)), ERR_OK);
    assert_int_equal(apply_all(story, creation("a", LIMIT_LISTED_CONTENT_BYTES)), ERR_OK);
    struct viewer viewer = open_viewer(story, true);
    expect_data(viewer.view, "a", noise, LIMIT_LISTED_CONTENT_BYTES);
    close_viewer(&viewer);
    assert_int_equal(apply_all(story, creation("b", LIMIT_BLOCK_BYTES + 1)), ERR_OK);
    viewer = open_viewer(story, true);
    expect_data(viewer.view, "small", noise, 4);
    assert_true(data_is_absent(node_data(node_at(viewer.view, "a"))));
    assert_true(data_is_absent(node_data(node_at(viewer.view, "b"))));
    close_viewer(&viewer);
}

static void a_multi_of_many_megabytes_does_not_cut_a_view_off(void **state)
{
    static const char *const names[] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"};
    enum { FILES = sizeof names / sizeof *names };
    struct story *story = *state;
    struct request ops[FILES];
    struct viewer viewer = open_viewer(story, false);
    for (size_t i = 0; i < FILES; i++)
        ops[i] = creation(names[i], LIMIT_DATA_BYTES - i);
    assert_int_equal(apply_all(story, (struct request){.kind = OP_MULTI, .multi = {ops, FILES}}), ERR_OK);
    assert_false(subscriber_lags(subscriptions, viewer.subscriber) || subscriber_must_restart(viewer.subscriber));
    catch_up(story, &viewer);
    for (size_t i = 0; i < FILES; i++)
        expect_data(viewer.view, names[i], noise, LIMIT_DATA_BYTES - i);
    close_viewer(&viewer);
}

/* Returns a viewer that has asked for the content of "f" under the number 2, and has got the first piece. */
static struct viewer begin_fetch(struct story *story)
{
    assert_int_equal(apply_all(story, creation("f", LARGE)), ERR_OK);
    struct viewer viewer = open_viewer(story, true);
    assert_int_equal(subscriber_fetch(viewer.subscriber, story->state, story_stat(story, "f").id, 2), ERR_OK);
    assert_true(subscriber_write_piece(subscriptions, viewer.subscriber, story->state));
    assert_in_range(catch_up(story, &viewer), SUBSCRIBER_PIECE_BYTES, SUBSCRIBER_PIECE_BYTES + KIB);
    return viewer;
}

/* Returns the bytes that were still needed. */
static size_t finish_fetch(const struct story *story, struct viewer *viewer)
{
    size_t bytes = 0;
    while (subscriber_write_piece(subscriptions, viewer->subscriber, story->state))
        bytes += catch_up(story, viewer);
    assert_true(viewer->step.answer_count == 1 && viewer->step.answers[0] == 2);
    assert_true(subscriber_is_idle(viewer->subscriber));
    return bytes;
}

static void changes_and_answers_pass_a_fetch(void **state)
{
    struct story *story = *state;
    struct viewer viewer = begin_fetch(story);
    assert_int_equal(apply_all(story, writing("f", &(struct edit){EDIT_APPEND, 0, {noise + LARGE, 9}}, 1)), ERR_OK);
    assert_int_equal(apply_all(story, creation("small", 4)), ERR_OK);
    assert_int_equal(subscriber_ask(viewer.subscriber, SUBSCRIBE_NODE, ROOT_ID, 3), ERR_OK);
    assert_in_range(catch_up(story, &viewer), 1, 4 * KIB);
    assert_true(viewer.step.answer_count == 1 && viewer.step.answers[0] == 3);
    expect_data(viewer.view, "small", noise, 4);
    assert_true(data_is_absent(node_data(node_at(viewer.view, "f"))));
    assert_in_range(finish_fetch(story, &viewer), 1, LARGE);
    expect_data(viewer.view, "f", noise, LARGE + 9);
    close_viewer(&viewer);
}

static void a_fetch_ends_with_the_newest_version(void **state)
{
    struct story *story = *state;
    struct viewer viewer = begin_fetch(story);
    assert_int_equal(replace(story, "f", 1, LARGE), ERR_OK);
    catch_up(story, &viewer);
    finish_fetch(story, &viewer);
    expect_data(viewer.view, "f", noise + 1, LARGE);
    close_viewer(&viewer);
}

static void a_fetch_of_a_removed_file_brings_its_last_content(void **state)
{
    struct story *story = *state;
    struct viewer viewer = begin_fetch(story);
    const struct op_delete removal = {.at = story_at("f"), .version = NO_VERSION_CHECK};
    assert_int_equal(apply_all(story, (struct request){.kind = OP_DELETE, .delete = removal}), ERR_OK);
    catch_up(story, &viewer);
    assert_in_range(finish_fetch(story, &viewer), LARGE / 2, LARGE + 16 * KIB);
    assert_int_equal(data_size(viewer.step.last_content), LARGE);
    close_viewer(&viewer);
}

static void a_piece_out_of_place_is_refused(void **state)
{
    struct story *story = *state;
    struct viewer viewer = begin_fetch(story);
    struct view_bytes records = {0};
    view_write_piece(&records, node_data(node_at(story->state, "f")), SUBSCRIBER_PIECE_BYTES + 1, 10);
    view_write_position(&records, story->state, 0, 0);
    assert_int_equal(view_install(viewer.view, (struct bytes){records.at, records.len}, &viewer.step), ERR_CORRUPT);
    view_bytes_free(&records);
    close_viewer(&viewer);
}

static void a_writer_is_not_sent_its_own_body(void **state)
{
    struct story *story = *state;
    assert_int_equal(apply_all(story, creation("f", 0)), ERR_OK);
    struct viewer writer = {subscriber_new(subscriptions, story->state, story->session, NULL, NULL), .view = view_new(),
                            .step.body = data_new(noise + 1, LARGE)};
    subscriber_allow_absent(writer.subscriber);
    assert_int_equal(subscriber_ask(writer.subscriber, SUBSCRIBE_NAMES, ROOT_ID, 1), ERR_OK);
    catch_up(story, &writer);
    subscriber_set_bodies_from(writer.subscriber, story->changes.number + 100);
    assert_int_equal(replace(story, "f", 0, LARGE), ERR_OK);
    assert_true(catch_up(story, &writer) > LARGE);
    subscriber_set_bodies_from(writer.subscriber, 1);
    assert_int_equal(replace(story, "f", 1, LARGE), ERR_OK);
    assert_in_range(catch_up(story, &writer), 1, 8 * KIB);
    expect_data(writer.view, "f", noise + 1, LARGE);
    data_unref(writer.step.body);
    close_viewer(&writer);
}

#define STORY(test) cmocka_unit_test_setup_teardown(test, begin_story, end_story)

int main(void)
{
    const struct CMUnitTest tests[] = {STORY(the_largest_file_is_one_change),
                                       STORY(a_body_can_go_anywhere_in_a_file),
                                       STORY(a_multi_with_long_paths_is_all_or_nothing),
                                       STORY(paths_have_no_more_levels_than_fit_into_an_entry),
                                       STORY(a_draft_that_is_not_finished_leaves_nothing),
                                       STORY(a_request_beside_a_draft_leaves_the_draft),
                                       STORY(a_snapshot_has_the_draft_of_its_moment),
                                       STORY(malformed_drafts_are_refused),
                                       STORY(a_full_tree_has_room_for_one_draft),
                                       STORY(grants_and_quotas_hold_for_drafts),
                                       STORY(a_lower_limit_stops_only_growth),
                                       STORY(an_earlier_version_keeps_its_rules),
                                       STORY(a_listing_leaves_out_large_neighbours),
                                       STORY(a_view_gets_large_content_in_slices_when_it_asks),
                                       STORY(changes_and_answers_pass_a_fetch),
                                       STORY(a_fetch_ends_with_the_newest_version),
                                       STORY(a_fetch_of_a_removed_file_brings_its_last_content),
                                       STORY(a_piece_out_of_place_is_refused),
                                       STORY(a_multi_of_many_megabytes_does_not_cut_a_view_off),
                                       STORY(a_writer_is_not_sent_its_own_body)};
    noise = mem_alloc(LIMIT_DRAFT_BYTES);
    for (uint32_t i = 0; i < LIMIT_DRAFT_BYTES; i++)
        noise[i] = (uint8_t)((uint64_t)i * 2654435761u >> 19);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    free(noise);
    return failed;
}
