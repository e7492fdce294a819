/* Tests the state with which a restored ensemble begins. It has everything except what belonged to sessions. The same
 * backup always gives the same state, and TTLs continue with their remaining time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/apply/apply.h"
#include "replica/state/apply/state_check.h"
#include "replica/state/load/loader.h"
#include "tests/support/seed.h"
#include "tests/support/state_members.h"
#include "tests/support/state_story.h"
#include "tests/support/state_workload.h"

#define SECOND_NS 1000000000LL

enum { ENTRIES = 2000, SEEDS = 20 };

static struct state *copy_of(struct state *state)
{
    struct snapshot_cursor *cursor = snapshot_begin(state);
    struct snapshot_loader *loader = loader_new();
    struct state *copy = NULL;
    uint8_t piece[4096];
    for (size_t len; (len = snapshot_read(cursor, piece, sizeof piece)) > 0;)
        assert_int_equal(loader_feed(loader, piece, len), ERR_OK);
    snapshot_end(cursor);
    assert_int_equal(loader_finish(loader, &copy), ERR_OK);
    return copy;
}

static struct state *random_state(uint64_t seed)
{
    struct workload workload = {.random = seed, .stamp_ns = SECOND_NS, .clients = seed % 2 == 0};
    struct state *state = state_new();
    workload_apply(&workload, state, ENTRIES);
    return state;
}

static void test_nothing_of_the_old_ensemble_is_left(void **data)
{
    static const uint8_t none[CLUSTER_ID_BYTES];
    (void)data;
    FOR_SEEDS (seed, SEEDS) {
        struct state *state = random_state(seed), *other = copy_of(state);
        const uint64_t before = state_zxid(state);
        assert_true(state_leave_ensemble(state));
        assert_true(state_leave_ensemble(other));
        assert_int_equal(state_digest(state), state_digest(other));
        assert_null(state_check(state));
        assert_int_equal(state_zxid(state) >> 32, (before >> 32) + STATE_EPOCHS_AHEAD);
        uint64_t id = 0, cursor = 0;
        uint32_t member = 0;
        struct session_info session;
        struct member_info info;
        assert_false(state_next_session(state, &id, &session));
        assert_false(state_next_locked(state, &id));
        assert_false(state_next_member(state, &member, &info));
        assert_memory_equal(state_cluster(state), none, sizeof none);
        for (const struct node *node; (node = state_each_node(state, &cursor)) != NULL;) {
            struct node_stat stat;
            node_stat(node, &stat);
            assert_int_equal(stat.ephemeral_owner, 0);
            assert_int_equal(stat.unborn_of, 0);
        }
        state_free(copy_of(state)); /* The state survives a snapshot. */
        state_free(state);
        state_free(other);
    }
}

static void test_ttls_go_on(void **data)
{
    (void)data;
    struct story *story = story_new();
    struct op_delete due;
    story_version(story, STATE_VERSION);
    story_session(story, 1);
    story->now_ns = 100 * SECOND_NS;
    story_make_as(story, "passing", KIND_FILE, (struct lifetime){.ttl_ms = 10000});
    story->now_ns += 4 * SECOND_NS;
    story_make(story, "last", KIND_FILE); /* 6 s are left now */
    assert_true(state_leave_ensemble(story->state));
    story->session = 0;
    story->now_ns += 3600 * SECOND_NS;
    assert_true(state_next_due(story->state, story->now_ns, 0, &due));
    struct request request = {.kind = OP_SET_CLUSTER, .set_cluster = {{1}}};
    assert_int_equal(story_apply(story, request), ERR_OK);
    const int64_t began_ns = state_stamp_ns(story->state);
    assert_false(state_next_due(story->state, began_ns + 5 * SECOND_NS, 0, &due));
    assert_true(state_next_due(story->state, began_ns + 6 * SECOND_NS, 0, &due));
    story_free(story);
}

static struct request restore_plain(const char *path, enum node_kind kind, const char *text)
{
    struct request request = {.kind = OP_RESTORE};
    request.restore =
        (struct op_restore){.create = {.at = story_at(path), .kind = kind, .mode = 0640, .data = {text, strlen(text)}},
                            .version = 7,
                            .cversion = kind == KIND_DIRECTORY ? 5 : 0,
                            .sequence = kind == KIND_DIRECTORY ? 3 : 0,
                            .btime_ns = SECOND_NS,
                            .data_mtime_ns = 2 * SECOND_NS};
    return request;
}

static void test_what_mounts_made_is_restored(void **data)
{
    (void)data;
    struct story *story = story_new();
    story_version(story, STATE_VERSION_CLIENTS);
    story_session(story, 1);
    struct request directory = restore_plain("d", KIND_DIRECTORY, "data"), file = restore_plain("d/f", KIND_FILE, "");
    assert_int_equal(story_apply(story, directory), ERR_INVALID); /* That state version lacks this request. */
    story->session = 0;
    story_version(story, STATE_VERSION);
    story->session = 1;
    assert_int_equal(story_apply(story, directory), ERR_OK);
    assert_int_equal(story_apply(story, file), ERR_OK);
    struct node_stat d = story_stat(story, "d"), f = story_stat(story, "d/f");
    assert_true(d.kind == KIND_DIRECTORY && !d.any_kind && d.version == 7 && d.cversion == 5 && d.sequence == 3);
    assert_true(f.kind == KIND_FILE && !f.any_kind && f.version == 7 && f.mode == 0640 && f.btime_ns == SECOND_NS);
    file.restore.replace = directory.restore.replace = true;
    directory.restore.version = 9;
    assert_int_equal(story_apply(story, file), ERR_EXISTS);
    assert_int_equal(story_apply(story, directory), ERR_OK); /* what is in it stays */
    assert_int_equal(story_stat(story, "d").version, 9);
    assert_string_equal(story_list(story, "d"), "f");
    story_free(story);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nothing_of_the_old_ensemble_is_left),
        cmocka_unit_test(test_ttls_go_on),
        cmocka_unit_test(test_what_mounts_made_is_restored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
