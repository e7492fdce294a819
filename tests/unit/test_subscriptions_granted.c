/* Tests the view of a key with limited access, while random entries change the tree and the grants, and the mount
 * unsubscribes. At every position, the view has the current state of what the key may read, the names on the way there,
 * and nothing else. A listed directory has all names that the key may see. No change names a directory that the key
 * could not search. A move across the border of a grant does not make the view start over. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/apply/apply.h"
#include "replica/state/internal.h"
#include "replica/state/principal.h"
#include "replica/view/subscriptions_internal.h"
#include "replica/view/view_read.h"
#include "tests/support/effort.h"
#include "tests/support/seed.h"
#include "tests/support/state_story.h"
#include "tests/support/state_workload.h"
#include "tests/support/view_sample.h"

enum { SEEDS = TIMES(36), ENTRIES = 2000, IDS = 8192 };

struct run {
    struct workload workload;
    struct state *state, *view;
    struct subscriptions *subscriptions;
    struct subscriber *subscriber;
    struct view_step step;
    struct changes changes; /* the changes of the last entry */
    uint64_t principal;     /* 0: not made yet */
    bool fixed;             /* The principal acts as a user, who may not read all that was granted. */
    uint64_t number;
    uint64_t readable, passages, withheld, begun, shelved, changes_told;
    uint8_t could_search[IDS]; /* by id: the directory has been in reach at some time */
};

/* --- what it has --- */

static bool is_in_reach(const struct run *run, const struct node *directory)
{
    return principal_grant(run->state, run->principal, directory, false) != NULL;
}

static void assert_may_have(struct run *run, const struct node *seen)
{
    const struct node *real = tree_entry(run->state, seen->id);
    const bool shelved = node_parent_id(seen) == VIEW_SHELF_ID;
    uint32_t index = 0;
    if (seen->id == VIEW_SHELF_ID)
        return;
    assert_non_null(real);
    run->shelved += shelved;
    assert_true(shelved || bytes_equal(node_name(real), node_name(seen)));
    assert_true(shelved || real->parent == NULL || is_in_reach(run, real->parent) ||
                principal_next_grant(run->state, run->principal, real, &index));
    if (principal_may_read(run->state, run->principal, real)) {
        run->readable++;
        assert_true(shelved || node_is_partial(seen) || digest_node(real) == digest_node(seen));
        assert_true(data_hash(node_data(real)) == data_hash(node_data(seen)));
        return;
    }
    struct node_stat stat;
    node_stat(seen, &stat);
    if (stat.kind == KIND_SYMLINK)
        return;
    assert_int_equal(data_size(node_data(seen)), 0);
    if (node_has_names(real)) {
        run->passages++;
        assert_true(seen->attr.mtime_ns == 0);
        return;
    }
    assert_true(stat.withheld);
    run->withheld++;
}

static void assert_has_all(const struct run *run, const struct node *seen)
{
    const struct node *real = tree_entry(run->state, seen->id);
    if (!node_has_names(seen) || node_is_partial(seen))
        return;
    const bool readable = principal_may_read(run->state, run->principal, real);
    for (const struct node *child = node_first_child(real); child != NULL; child = node_next_sibling(child)) {
        uint32_t index = 0;
        const struct bytes name = node_name(child);
        if (readable || (node_has_names(child) && principal_next_grant(run->state, run->principal, child, &index)))
            assert_non_null(node_child(run->view, seen, name.at, name.len));
    }
}

static void note_reach(struct run *run)
{
    const struct node *node;
    assert_true(run->state->next_id <= IDS);
    for (uint64_t cursor = 0; (node = state_each_node(run->state, &cursor)) != NULL;)
        run->could_search[node->id] |= node_has_names(node) && is_in_reach(run, node);
}

/* A directory on the way to a grant is named in a directory that is out of reach. */
static void assert_may_hear(struct run *run, const struct change *change)
{
    run->changes_told++;
    if (!change_is_of_tree(change) || change->node_kind == KIND_DIRECTORY)
        return;
    assert_true(run->could_search[change->parent]);
    assert_true(change->to_name == NULL || run->could_search[change->to_parent]);
}

static void take_steps(struct run *run, struct bytes owed)
{
    for (size_t len; owed.len > 0; owed = (struct bytes){(const uint8_t *)owed.at + len, owed.len - len}) {
        assert_int_equal(view_step_len(owed, &len), ERR_OK);
        assert_int_equal(view_install(run->view, (struct bytes){owed.at, len}, &run->step), ERR_OK);
        for (size_t i = 0; i < run->step.changes.count; i++)
            assert_may_hear(run, &run->step.changes.list[i]);
    }
}

static void deliver(struct run *run)
{
    const struct node *node;
    bool more;
    do {
        more = subscriber_work(run->subscriptions, run->subscriber, run->state);
        struct view_bytes records = {0};
        view_take_owed(run->subscriptions, run->subscriber, &records);
        take_steps(run, (struct bytes){records.at, records.len});
        view_bytes_free(&records);
    } while (more);
    for (uint64_t cursor = 0; (node = state_each_name(run->view, &cursor)) != NULL;)
        assert_may_have(run, node);
    for (uint64_t cursor = 0; (node = state_each_name(run->view, &cursor)) != NULL;)
        assert_has_all(run, node);
    /* The replica sends no record for a znode that it assumes the view has. */
    for (uint64_t cursor = 0; (node = state_each_node(run->state, &cursor)) != NULL;)
        if (subscriber_has_file(run->subscriber, node->id) || subscription_find(run->subscriber, node->id))
            assert_non_null(state_node(run->view, node->id));
}

/* --- its life --- */

static void ask(struct run *run, enum subscription_kind kind, uint64_t id)
{
    assert_int_equal(subscriber_ask(run->subscriber, kind, id, ++run->number), ERR_OK);
}

static void begin(struct run *run)
{
    run->view = view_new();
    run->subscriber = subscriber_new(run->subscriptions, run->state, 0, NULL, NULL);
    subscriber_limit(run->subscriber, run->principal);
    ask(run, run->begun++ % 2 == 0 ? SUBSCRIBE_ALL : SUBSCRIBE_NAMES, ROOT_ID);
}

static void end(struct run *run)
{
    subscriber_free(run->subscriptions, run->subscriber);
    view_step_free(&run->step);
    run->step = (struct view_step){0};
    state_free(run->view);
}

static uint64_t random_node(struct run *run, bool directory)
{
    const struct node *node = NULL;
    for (int i = 0; i < 200 && (node == NULL || (directory && !node_has_names(node))); i++)
        node = state_node(run->state, 1 + workload_random(&run->workload, run->state->next_id));
    return node == NULL || (directory && !node_has_names(node)) ? ROOT_ID : node->id;
}

static struct result apply(struct run *run, const struct entry *entry)
{
    struct result result;
    state_watch(run->state, subscriptions_touches(run->subscriptions));
    state_apply(run->state, entry, &result, &run->changes);
    subscriptions_applied(run->subscriptions, run->state, entry, &result, &run->changes);
    if (run->principal != 0)
        note_reach(run);
    return result;
}

/* Applies the request in a separate session with full access. */
static int apply_as_admin(struct run *run, const struct request *request)
{
    struct workload *workload = &run->workload;
    struct entry entry = {.zxid = ++workload->zxid, .stamp_ns = workload->stamp_ns};
    entry.request = (struct request){.kind = OP_CREATE_SESSION};
    entry.request.create_session = (struct op_create_session){.timeout_ms = 1000, .host = {"admin", 5}};
    memcpy(entry.request.create_session.nonce, &entry.zxid, sizeof entry.zxid);
    const uint64_t session = apply(run, &entry).id;
    entry = (struct entry){++workload->zxid, workload->stamp_ns, .session = session, .number = 1, .request = *request};
    const int code = apply(run, &entry).code;
    entry = (struct entry){.zxid = ++workload->zxid, .stamp_ns = workload->stamp_ns};
    entry.request = (struct request){.kind = OP_CLOSE_SESSION, .close_session = {session, CLOSE_EXPIRED}};
    apply(run, &entry);
    return code;
}

static int change_grants(struct run *run, bool more)
{
    static const uint8_t key[PRINCIPAL_KEY_BYTES] = {9, 9};
    struct bytes name = {"team", 4};
    const struct where at = {.id = random_node(run, true)};
    struct request request = {.kind = OP_GRANT};
    request.grant =
        (struct op_grant){.name = name, .at = at, .write = true, .fixed = run->fixed, .uid = 1000, .gid = 1000};
    if (run->principal == 0)
        request.grant.key = (struct bytes){key, sizeof key};
    if (!more)
        request = (struct request){.kind = OP_REVOKE, .revoke = {name, at}};
    return apply_as_admin(run, &request);
}

/* Like a replica, this starts the view over if the key's rights have changed or its granted directory has moved. */
static void go_on(struct run *run)
{
    bool anew;
    if (workload_random(&run->workload, 40) == 0) {
        anew = change_grants(run, workload_random(&run->workload, 3) > 0) == ERR_OK;
    } else {
        struct work *work = workload_next(&run->workload, run->state);
        apply(run, &work->entry);
        free(work);
        anew = subscriber_must_restart(run->subscriber);
    }
    if (!anew)
        return;
    end(run);
    begin(run);
}

static void play_seed(struct run *run)
{
    struct principal_info info;
    size_t index = 0;
    struct entry version = {.zxid = 1, .request = {.kind = OP_SET_STATE_VERSION, .state_version = STATE_VERSION}};
    run->workload.zxid = 1;
    apply(run, &version);
    /* An entry of this workload does the work of ten ordinary ones. */
    const int weight = run->workload.ahead != NULL ? 10 : 1;
    workload_apply(&run->workload, run->state, (size_t)(300 / weight));
    assert_int_equal(change_grants(run, true), ERR_OK);
    assert_true(state_next_principal(run->state, &index, &info));
    run->principal = info.id;
    memset(run->could_search, 0, sizeof run->could_search);
    note_reach(run);
    begin(run);
    for (int i = 0; i < ENTRIES / weight; i++) {
        go_on(run);
        if (workload_random(&run->workload, 20) == 0)
            ask(run, workload_random(&run->workload, 2) == 0 ? SUBSCRIBE_NAMES : SUBSCRIBE_NODE,
                random_node(run, false));
        if (workload_random(&run->workload, 20) == 0)
            subscriber_unsubscribe(run->subscriptions, run->subscriber, run->state, random_node(run, true));
        if (workload_random(&run->workload, 3) == 0)
            deliver(run);
    }
    deliver(run);
    end(run);
    changes_free(&run->changes);
}

static void test_nothing_is_told_that_may_not_be_read(void **unused)
{
    struct run run = {0};
    (void)unused;
    FOR_SEEDS (seed, soaked(SEEDS)) {
        run.workload = (struct workload){.random = seed};
        run.principal = 0;
        run.fixed = seed % 2 == 0;
        run.state = state_new();
        run.subscriptions = subscriptions_new();
        run.workload.ahead = seed % 3 == 0 ? state_new() : NULL;
        play_seed(&run);
        if (run.workload.ahead != NULL)
            state_free(run.workload.ahead);
        subscriptions_free(run.subscriptions);
        state_free(run.state);
    }
    print_message("%d seeds, %d entries each: %d times a znode that may be read, %d on the way, %d withheld, %d in the "
                  "shelf; %d changes; begun %d times\n",
                  soaked(SEEDS), ENTRIES, (int)run.readable, (int)run.passages, (int)run.withheld, (int)run.shelved,
                  (int)run.changes_told, (int)run.begun);
    assert_true(run.readable > 10000 && run.passages > 1000 && run.withheld > 1000 && run.shelved > 100);
}

static void must_apply(struct run *run, struct request request)
{
    assert_int_equal(apply_as_admin(run, &request), ERR_OK);
}

static uint64_t make_with(struct run *run, const char *path, enum node_kind kind, uint32_t mode)
{
    must_apply(run, (struct request){.kind = OP_CREATE, .create = {.at = story_at(path), .kind = kind, .mode = mode}});
    return run->state->next_id - 1;
}

static uint64_t make(struct run *run, const char *path, enum node_kind kind)
{
    return make_with(run, path, kind, 0755);
}

static struct run new_run(void)
{
    struct run run = {.workload.zxid = 1, .state = state_new(), .subscriptions = subscriptions_new(), .begun = 1};
    apply(&run, &(struct entry){.zxid = 1, .request = {.kind = OP_SET_STATE_VERSION, .state_version = STATE_VERSION}});
    return run;
}

static void grant_team(struct run *run, uint64_t directory, bool as_user)
{
    static const uint8_t key[PRINCIPAL_KEY_BYTES] = {9, 9};
    struct principal_info info;
    const uint32_t id = as_user ? 1000 : 0;
    const struct op_grant grant = {
        .name = {"team", 4}, .at.id = directory, .key = {key, sizeof key}, .fixed = as_user, .uid = id, .gid = id};
    must_apply(run, (struct request){.kind = OP_GRANT, .grant = grant});
    assert_true(state_next_principal(run->state, &(size_t){0}, &info));
    run->principal = info.id;
    note_reach(run);
}

static void free_run(struct run *run)
{
    end(run);
    changes_free(&run->changes);
    subscriptions_free(run->subscriptions);
    state_free(run->state);
}

/* The view has the file on the shelf, and is not told that the file's directory moves into the grant. The content then
 * brings that directory into the view, so the view must hear of its removal. */
static void test_content_brings_a_subscription_to_its_directory(void **unused)
{
    struct run run = new_run();
    (void)unused;
    const uint64_t granted = make(&run, "granted", KIND_DIRECTORY);
    make(&run, "outside", KIND_DIRECTORY);
    const uint64_t file = make(&run, "outside/file", KIND_FILE);
    must_apply(&run, (struct request){.kind = OP_LINK, .link = {story_at("outside/file"), story_at("granted/link")}});
    grant_team(&run, granted, false);
    begin(&run);
    ask(&run, SUBSCRIBE_NAMES, granted);
    deliver(&run);
    make(&run, "granted/unlisted", KIND_DIRECTORY);
    must_apply(&run, (struct request){.kind = OP_RENAME,
                                      .rename = {.from = story_at("outside"), .to = story_at("granted/unlisted/in")}});
    ask(&run, SUBSCRIBE_CONTENT, file);
    deliver(&run);
    for (const char *const *path = (const char *[]){"granted/unlisted/in/file", "granted/unlisted/in", NULL}; *path;)
        must_apply(&run, (struct request){.kind = OP_DELETE,
                                          .delete = {.at = story_at(*path++), .version = NO_VERSION_CHECK}});
    deliver(&run);
    free_run(&run);
}

/* The key may search the new directory, but may neither list that directory nor read the file. */
static void test_a_linked_file_moves_into_an_unlisted_directory(void **unused)
{
    struct run run = new_run();
    (void)unused;
    const uint64_t file = make_with(&run, "file", KIND_FILE, 0600);
    make_with(&run, "links", KIND_DIRECTORY, 0711); /* No listing prefetches the hard link. */
    make(&run, "links/in", KIND_DIRECTORY);
    must_apply(&run, (struct request){.kind = OP_LINK, .link = {story_at("file"), story_at("links/in/link")}});
    grant_team(&run, ROOT_ID, true);
    begin(&run);
    deliver(&run);
    make(&run, "other", KIND_DIRECTORY);
    make_with(&run, "other/unlisted", KIND_DIRECTORY, 0711);
    must_apply(&run, (struct request){.kind = OP_RENAME,
                                      .rename = {.from = story_at("file"), .to = story_at("other/unlisted/file")}});
    deliver(&run);
    assert_non_null(state_node(run.view, file));
    free_run(&run);
}

/* The key may search its first grant, but may not list it. Its second grant moves between directories that it may list.
 */
static void move_grant_below_unlisted(const char *to)
{
    struct run run = new_run();
    const uint64_t top = make_with(&run, "top", KIND_DIRECTORY, 0711);
    make(&run, "top/old", KIND_DIRECTORY);
    make(&run, "top/old/in", KIND_DIRECTORY);
    make(&run, "top/new", KIND_DIRECTORY);
    make(&run, "top/new/in", KIND_DIRECTORY);
    const uint64_t granted = make(&run, "top/old/granted", KIND_DIRECTORY);
    grant_team(&run, top, true);
    const struct op_grant grant = {.name = {"team", 4}, .at.id = granted, .fixed = true, .uid = 1000, .gid = 1000};
    must_apply(&run, (struct request){.kind = OP_GRANT, .grant = grant});
    begin(&run);
    ask(&run, SUBSCRIBE_NAMES, top);
    deliver(&run);
    subscriber_unsubscribe(run.subscriptions, run.subscriber, run.state, granted);
    must_apply(
        &run, (struct request){.kind = OP_RENAME, .rename = {.from = story_at("top/old/granted"), .to = story_at(to)}});
    assert_false(subscriber_must_restart(run.subscriber));
    deliver(&run);
    assert_false(node_is_partial(state_node(run.view, top)));
    free_run(&run);
}

static void test_a_moved_grant_brings_a_name_into_an_unlisted_directory(void **unused)
{
    (void)unused;
    move_grant_below_unlisted("top/new/granted");
    move_grant_below_unlisted("top/new/in/granted");
}

static void test_a_grant_that_moves_below_the_same_passage_keeps_the_view(void **unused)
{
    (void)unused;
    move_grant_below_unlisted("top/old/in/granted");
}

/* Locks a file in a new session, and returns that session. */
static uint64_t hold_lock(struct run *run, uint64_t file)
{
    struct entry entry = {.zxid = ++run->workload.zxid, .request = {.kind = OP_CREATE_SESSION}};
    entry.request.create_session = (struct op_create_session){.timeout_ms = 1000, .host = {"holder", 6}};
    memcpy(entry.request.create_session.nonce, &entry.zxid, sizeof entry.zxid);
    const uint64_t session = apply(run, &entry).id;
    entry = (struct entry){.zxid = ++run->workload.zxid, .session = session, .number = 1, .request = {.kind = OP_LOCK}};
    entry.request.lock = (struct op_lock){.id = file, .space = LOCK_FLOCK, .exclusive = true, .end = UINT64_MAX};
    assert_int_equal(apply(run, &entry).code, ERR_OK);
    return session;
}

static void set_file_mode(struct run *run, uint32_t mode)
{
    struct request request = {.kind = OP_SET_ATTR};
    request.set_attr =
        (struct op_set_attr){.at = story_at("file"), .aversion = NO_VERSION_CHECK, .mask = ATTR_MODE, .mode = mode};
    must_apply(run, request);
}

/* The subscription to the whole tree covers the old place, but has brought nothing from there. */
static void test_a_locked_file_moves_out_of_an_unlisted_directory(void **unused)
{
    struct run run = new_run();
    struct lock_info info;
    (void)unused;
    make_with(&run, "unlisted", KIND_DIRECTORY, 0700);
    const uint64_t file = make(&run, "unlisted/file", KIND_FILE);
    hold_lock(&run, file);
    grant_team(&run, ROOT_ID, true);
    begin(&run);
    ask(&run, SUBSCRIBE_ALL, ROOT_ID);
    deliver(&run);
    must_apply(&run, (struct request){.kind = OP_RENAME,
                                      .rename = {.from = story_at("unlisted/file"), .to = story_at("file")}});
    deliver(&run);
    assert_true(state_lock_next(run.view, &(struct lock_walk){.id = file}, &info));
    free_run(&run);
}

static void test_a_locked_file_becomes_readable(void **unused)
{
    struct run run = new_run();
    struct lock_info info;
    (void)unused;
    const uint64_t file = make_with(&run, "file", KIND_FILE, 0600);
    grant_team(&run, ROOT_ID, true);
    begin(&run);
    deliver(&run);
    hold_lock(&run, file);
    set_file_mode(&run, 0644);
    deliver(&run);
    assert_true(state_lock_next(run.view, &(struct lock_walk){.id = file}, &info));
    free_run(&run);
}

static void test_a_lock_ends_while_its_file_is_unreadable(void **unused)
{
    struct run run = new_run();
    struct lock_info info;
    (void)unused;
    const uint64_t file = make_with(&run, "file", KIND_FILE, 0644);
    grant_team(&run, ROOT_ID, true);
    begin(&run);
    const uint64_t holder = hold_lock(&run, file);
    deliver(&run);
    assert_true(state_lock_next(run.view, &(struct lock_walk){.id = file}, &info));
    set_file_mode(&run, 0600);
    struct entry end = {.zxid = ++run.workload.zxid, .session = holder, .number = 2, .request = {.kind = OP_UNLOCK}};
    end.request.unlock = (struct op_unlock){.id = file, .scope = UNLOCK_OWNER, .space = LOCK_FLOCK};
    assert_int_equal(apply(&run, &end).code, ERR_OK);
    set_file_mode(&run, 0644);
    deliver(&run);
    assert_false(state_lock_next(run.view, &(struct lock_walk){.id = file}, &info));
    free_run(&run);
}

static void test_a_user_sees_the_locks_of_the_files_that_it_sees(void **unused)
{
    struct run run = new_run();
    (void)unused;
    const uint64_t unlisted = make_with(&run, "unlisted", KIND_DIRECTORY, 0700);
    const uint64_t hidden = make(&run, "unlisted/file", KIND_FILE);
    const uint64_t unreadable = make_with(&run, "file", KIND_FILE, 0622);
    grant_team(&run, ROOT_ID, true);
    begin(&run);
    ask(&run, SUBSCRIBE_ALL, ROOT_ID);
    deliver(&run);
    hold_lock(&run, unlisted);
    hold_lock(&run, hidden);
    hold_lock(&run, unreadable);
    deliver(&run);
    assert_int_equal(state_lock_zxid(run.view, unlisted), 0);
    assert_int_equal(state_lock_zxid(run.view, hidden), 0);
    assert_int_not_equal(state_lock_zxid(run.view, unreadable), 0);
    free_run(&run);
}

/* One transaction creates a directory, renames it, and moves the granted directory into it. The key may learn the last
 * name, because it is on the way to the grant. The first name has never been on that way. */
static void test_a_name_that_passes_within_a_transaction_stays_secret(void **unused)
{
    struct run run = new_run();
    struct changes entry = {0}, shown = {0};
    (void)unused;
    const uint64_t granted = make(&run, "granted", KIND_DIRECTORY);
    grant_team(&run, granted, false);
    const struct request steps[] = {
        {.kind = OP_CREATE, .create = {.at = story_at("secret"), .kind = KIND_DIRECTORY, .mode = 0755}},
        {.kind = OP_RENAME, .rename = {.from = story_at("secret"), .to = story_at("way")}},
        {.kind = OP_RENAME, .rename = {.from = story_at("granted"), .to = story_at("way/granted")}}};
    struct result result;
    state_apply(run.state,
                &(struct entry){.zxid = ++run.workload.zxid, .request = {.kind = OP_MULTI, .multi = {steps, 3}}},
                &result, &entry);
    assert_int_equal(result.code, ERR_OK);

    const struct subscriber subscriber = {.limited = true, .principal = run.principal};
    const struct moments moments = {find_present_directory, run.state, run.state};
    for (size_t i = 0; i < entry.count; i++)
        subscriber_show_change(&subscriber, run.state, &moments, &entry, i, &shown);
    assert_true(shown.count > 0);
    for (size_t i = 0; i < shown.count; i++) {
        const struct change *change = &shown.list[i];
        assert_string_not_equal(change->name, "secret");
        assert_true(i > 0 || (change->kind == CHANGE_CREATE && strcmp(change->name, "way") == 0));
    }
    changes_free(&entry);
    changes_free(&shown);
    changes_free(&run.changes);
    subscriptions_free(run.subscriptions);
    state_free(run.state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_nothing_is_told_that_may_not_be_read),
                                       cmocka_unit_test(test_content_brings_a_subscription_to_its_directory),
                                       cmocka_unit_test(test_a_linked_file_moves_into_an_unlisted_directory),
                                       cmocka_unit_test(test_a_moved_grant_brings_a_name_into_an_unlisted_directory),
                                       cmocka_unit_test(test_a_grant_that_moves_below_the_same_passage_keeps_the_view),
                                       cmocka_unit_test(test_a_locked_file_becomes_readable),
                                       cmocka_unit_test(test_a_user_sees_the_locks_of_the_files_that_it_sees),
                                       cmocka_unit_test(test_a_lock_ends_while_its_file_is_unreadable),
                                       cmocka_unit_test(test_a_locked_file_moves_out_of_an_unlisted_directory),
                                       cmocka_unit_test(test_a_name_that_passes_within_a_transaction_stays_secret)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
