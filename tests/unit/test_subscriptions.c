/* Several mounts subscribe to random parts of a tree and unsubscribe again, while random entries change the tree.
 * Whenever a mount has installed all its records, each of its znodes and locks must equal the replica's. Each directory
 * that is not partial must have all names. Some mounts fetch large content on demand and drop it again. Such a mount
 * must never lose content that it has not dropped. Each test prints what it covered. */
/* Label: slow */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/state/apply/apply.h"
#include "replica/state/internal.h"
#include "replica/view/plant_view.h"
#include "replica/view/subscriptions.h"
#include "replica/view/subscriptions_internal.h"
#include "replica/view/view_read.h"
#include "tests/support/effort.h"
#include "tests/support/seed.h"
#include "tests/support/state_story.h"
#include "tests/support/state_workload.h"
#include "tests/support/view_sample.h"

enum { SEEDS = TIMES(12), ENTRIES = 3000, MOUNTS = 5, SPOILED = TIMES(1500) };

struct mount {
    struct subscriber *subscriber;
    struct state *view;
    struct view_step step;
    uint64_t asked, answered;
    uint64_t installed; /* bytes of records */
};

struct run {
    bool is_listing; /* Entries are applied between the steps of a listing. */
    struct workload workload;
    struct state *state;
    struct subscriptions *subscriptions;
    struct mount mounts[MOUNTS];
    struct changes changed; /* the changes of the last entry */
    uint64_t steps, bytes, nodes, whole, changes, absent;
};

/* --- what a view has, beside what there is --- */

static void assert_same_locks(const struct state *state, const struct state *view, uint64_t id)
{
    struct lock_walk real = {.id = id}, seen = {.id = id};
    struct lock_info info, its;
    bool more;
    do {
        more = state_lock_next(state, &real, &info);
        assert_int_equal(more, state_lock_next(view, &seen, &its));
        if (!more)
            return;
        assert_int_equal(info.lock, its.lock);
        assert_int_equal(info.start, its.start);
        assert_int_equal(info.end, its.end);
        assert_int_equal(info.granted_zxid, its.granted_zxid);
        assert_int_equal(info.session, its.session);
    } while (more);
}

static void assert_has_all_names(const struct state *view, const struct node *real, const struct node *seen)
{
    if (node_children(real) != node_children(seen))
        fail_msg("a whole directory of the view has other names");
    for (const struct node *child = node_first_child(real); child != NULL; child = child->next)
        assert_non_null(tree_child(view, seen, node_name(child)));
}

static void assert_same_node(struct run *run, const struct state *view, const struct node *seen)
{
    const struct node *real = tree_entry(run->state, seen->id);
    if (real == NULL) {
        fail_msg("the view keeps a znode that is gone");
        return;
    }
    assert_int_equal(real->parent == NULL ? 0 : real->parent->id, seen->parent == NULL ? 0 : seen->parent->id);
    assert_true(bytes_equal(node_name(real), node_name(seen)));
    run->nodes++;
    run->absent += data_is_absent(node_data(seen));
    if (node_is_partial(seen))
        return; /* The view gets neither the times nor the number of children. */
    if (digest_node(real) != digest_node(seen))
        fail_msg("the view has an old state of a znode");
    if (!node_is_link(seen))
        assert_same_locks(run->state, view, seen->id);
    if (node_has_names(seen)) {
        assert_has_all_names(view, real, seen);
        run->whole++;
    }
}

static void assert_true_to(struct run *run, const struct state *view)
{
    const struct node *node;
    for (uint64_t cursor = 0; (node = state_each_name(view, &cursor)) != NULL;)
        assert_same_node(run, view, node);
    assert_int_equal(state_zxid(view) <= state_zxid(run->state), true);
}

static void apply_next(struct run *run)
{
    struct result result;
    struct work *work = workload_next(&run->workload, run->state);
    state_watch(run->state, subscriptions_touches(run->subscriptions));
    state_apply(run->state, &work->entry, &result, &run->changed);
    subscriptions_applied(run->subscriptions, run->state, &work->entry, &result, &run->changed);
    free(work);
}

/* --- the mounts --- */

/* Returns the id of a file whose content the view has, or 0. */
static uint64_t random_content(struct run *run, const struct state *view)
{
    const struct node *node = state_node(view, 1 + workload_random(&run->workload, run->state->next_id));
    return node != NULL && node->attr.data != NULL && !data_is_absent(node->attr.data) ? node->id : 0;
}

static void take_step(struct run *run, struct mount *mount, struct bytes step)
{
    uint64_t had[8];
    for (size_t i = 0; i < sizeof had / sizeof *had; i++)
        had[i] = random_content(run, mount->view);
    if (view_install(mount->view, step, &mount->step) != ERR_OK)
        fail_msg("the view refuses a step %s", run->is_listing ? "during a listing" : "of an entry");
    for (size_t i = 0; i < sizeof had / sizeof *had; i++)
        assert_false(state_node(mount->view, had[i]) && data_is_absent(node_data(state_node(mount->view, had[i]))));
    mount->installed += step.len;
    run->steps++;
    run->bytes += step.len;
    run->changes += mount->step.changes.count;
    for (size_t i = 0; i < mount->step.answer_count; i++)
        mount->answered += mount->step.answers[i] == mount->answered + 1;
}

static void take_owed(struct run *run, struct mount *mount)
{
    struct view_bytes records = {0};
    view_take_owed(run->subscriptions, mount->subscriber, &records);
    struct bytes owed = {records.at, records.len};
    size_t len;
    for (; owed.len > 0; owed = (struct bytes){(const uint8_t *)owed.at + len, owed.len - len}) {
        assert_int_equal(view_step_len(owed, &len), ERR_OK);
        assert_true(len > 0);
        take_step(run, mount, (struct bytes){owed.at, len});
    }
    view_bytes_free(&records);
}

static void deliver(struct run *run, struct mount *mount)
{
    bool more;
    int entries = 100; /* Each directory that moves during a listing is listed anew, which could go on for ever. */
    do {
        more = subscriber_work(run->subscriptions, mount->subscriber, run->state);
        take_owed(run, mount);
        run->is_listing = more;
        if (more && entries-- > 0) /* a listing goes on while the tree changes */
            apply_next(run);
    } while (more);
    assert_int_equal(mount->answered, mount->asked);
    assert_true_to(run, mount->view);
}

static uint64_t random_node(struct run *run)
{
    uint64_t id = 0;
    for (int i = 0; i < 20 && state_entry(run->state, id) == NULL; i++)
        id = 1 + workload_random(&run->workload, run->state->next_id);
    return id;
}

static void ask(struct run *run, struct mount *mount, enum subscription_kind kind)
{
    assert_int_equal(subscriber_ask(mount->subscriber, kind, random_node(run), ++mount->asked), ERR_OK);
}

/* Records may be on their way to the mount meanwhile. */
static void drop_content(struct run *run, struct mount *mount)
{
    const uint64_t id = random_content(run, mount->view);
    view_drop_content(mount->view, id);
    subscriber_unsubscribe_content(run->subscriptions, mount->subscriber, run->state, id, mount->installed);
}

static void fetch_content(struct run *run, struct mount *mount)
{
    const uint64_t id = random_node(run);
    assert_int_equal(subscriber_ask(mount->subscriber, SUBSCRIBE_CONTENT, id, ++mount->asked), ERR_OK);
    const bool had_file = state_node(mount->view, id) != NULL;
    deliver(run, mount);
    assert_false(had_file && state_node(mount->view, id) && data_is_absent(node_data(state_node(mount->view, id))));
}

static bool takes_content_at_open(size_t index)
{
    return index % 2 == 1;
}

/* The first mount subscribes to everything and never changes that. The others subscribe and unsubscribe at random. */
static void play(struct run *run, struct mount *mount, size_t index)
{
    uint64_t dice = workload_random(&run->workload, 100);
    if (index == 0)
        return;
    if (dice < 4)
        ask(run, mount, SUBSCRIBE_NAMES);
    else if (dice < 6)
        ask(run, mount, SUBSCRIBE_NODE);
    else if (dice == 6 && index == 1)
        ask(run, mount, workload_random(&run->workload, 2) == 0 ? SUBSCRIBE_ALL : SUBSCRIBE_KEEP);
    else if (dice < 10)
        subscriber_unsubscribe(run->subscriptions, mount->subscriber, run->state, random_node(run));
    else if (dice < 20 && index == 1)
        ask(run, mount, SUBSCRIBE_UNKEEP);
    else if (dice > 90 && takes_content_at_open(index))
        fetch_content(run, mount);
    else if (dice > 50 && takes_content_at_open(index))
        drop_content(run, mount);
}

static void open_mount(struct run *run, size_t index)
{
    struct mount *mount = &run->mounts[index];
    *mount = (struct mount){.view = view_new()};
    mount->subscriber = subscriber_new(run->subscriptions, run->state, index == 2 ? 1 : 0, NULL, NULL);
    if (takes_content_at_open(index))
        subscriber_allow_absent(mount->subscriber);
    assert_int_equal(
        subscriber_ask(mount->subscriber, index == 0 ? SUBSCRIBE_ALL : SUBSCRIBE_NAMES, ROOT_ID, ++mount->asked),
        ERR_OK);
}

static void close_mount(struct run *run, struct mount *mount)
{
    subscriber_free(run->subscriptions, mount->subscriber);
    view_step_free(&mount->step);
    state_free(mount->view);
}

static void play_seed(struct run *run)
{
    /* An entry of this workload does the work of ten ordinary ones. */
    const int weight = run->workload.ahead != NULL ? 10 : 1;
    for (int i = 0; i < 200 / weight; i++)
        apply_next(run);
    for (size_t i = 0; i < MOUNTS; i++)
        open_mount(run, i);
    for (int i = 0; i < ENTRIES / weight; i++) {
        apply_next(run);
        for (size_t j = 0; j < MOUNTS; j++) {
            play(run, &run->mounts[j], j);
            if (workload_random(&run->workload, 4) == 0)
                deliver(run, &run->mounts[j]);
        }
    }
    for (size_t i = 0; i < MOUNTS; i++) {
        deliver(run, &run->mounts[i]);
        close_mount(run, &run->mounts[i]);
        open_mount(run, i); /* all at once */
        deliver(run, &run->mounts[i]);
        close_mount(run, &run->mounts[i]);
    }
    changes_free(&run->changed);
}

static void run_seed(struct run *run, uint64_t seed)
{
    run->workload = (struct workload){.random = seed, .clients = seed % 2 == 0};
    run->workload.ahead = seed % 3 == 0 ? state_new() : NULL;
    run->state = state_new();
    run->subscriptions = subscriptions_new();
    play_seed(run);
    if (run->workload.ahead != NULL) {
        assert_int_equal(state_nodes(run->workload.ahead), state_nodes(run->state));
        state_free(run->workload.ahead);
    }
    assert_int_equal(run->subscriptions->count, 0);
    subscriptions_free(run->subscriptions);
    state_free(run->state);
}

static void test_views_are_what_there_is(void **unused)
{
    struct run run = {0};
    (void)unused;
    const int seeds = soaked(SEEDS);
    FOR_SEEDS (seed, seeds)
        run_seed(&run, seed);
    print_message("%d seeds, %d entries each, %d mounts: %d steps, %d KiB, %d changes; %d znodes looked at, %d whole "
                  "directories, %d files without content\n",
                  seeds, ENTRIES, MOUNTS, (int)run.steps, (int)(run.bytes / 1024), (int)run.changes, (int)run.nodes,
                  (int)run.whole, (int)run.absent);
    assert_true(run.whole > 1000 && run.changes > 1000 && run.absent > 1000);
}

#ifndef PACT_PLANT
/* --- cases that few seeds come upon --- */

/* Opens one mount in the story's session, which subscribes to a directory. */
static struct mount *begin_story(struct run *run, const struct story *story, enum subscription_kind kind,
                                 const char *path)
{
    struct mount *mount = &run->mounts[0];
    *run = (struct run){.state = story->state, .subscriptions = subscriptions_new()};
    *mount = (struct mount){.view = view_new(),
                            .subscriber = subscriber_new(run->subscriptions, run->state, story->session, NULL, NULL)};
    assert_int_equal(subscriber_ask(mount->subscriber, kind, story_stat(story, path).id, ++mount->asked), ERR_OK);
    return mount;
}

static void apply_told(struct run *run, struct story *story, struct request request)
{
    state_watch(run->state, subscriptions_touches(run->subscriptions));
    assert_int_equal(story_apply(story, request), ERR_OK);
    subscriptions_applied(run->subscriptions, run->state, &(struct entry){.session = story->session, .number = 1},
                          &story->result, &story->changes);
}

/* The mount installs all its records, and must then have this znode. */
static void end_story(struct run *run, struct story *story, const char *path)
{
    struct mount *mount = &run->mounts[0];
    while (subscriber_work(run->subscriptions, mount->subscriber, run->state))
        take_owed(run, mount);
    deliver(run, mount);
    assert_non_null(state_node(mount->view, story_stat(story, path).id));
    close_mount(run, mount);
    subscriptions_free(run->subscriptions);
    story_free(story);
}

static struct request rename_of(const char *from, const char *to)
{
    return (struct request){.kind = OP_RENAME, .rename = {.from = story_at(from), .to = story_at(to)}};
}

static void test_a_directory_changes_as_it_leaves(void **unused)
{
    struct run run;
    struct story *story = story_new();
    (void)unused;
    story_make(story, "kept", KIND_DIRECTORY);
    story_make(story, "kept/d", KIND_DIRECTORY);
    story_make(story, "kept/d/old", KIND_FILE);
    deliver(&run, begin_story(&run, story, SUBSCRIBE_ALL, "kept"));
    const struct request ops[] = {
        rename_of("kept/d", "d"),
        {.kind = OP_DELETE, .delete = {.at = story_at("d/old"), .version = NO_VERSION_CHECK}},
        {.kind = OP_CREATE, .create = {.at = story_at("d/new"), .kind = KIND_FILE, .mode = 0644}}};
    apply_told(&run, story, (struct request){.kind = OP_MULTI, .multi = {ops, 3}});
    end_story(&run, story, "d/new");
}

static void test_a_directory_is_made_with_a_name_in_it(void **unused)
{
    struct run run;
    struct story *story = story_new();
    (void)unused;
    story_session(story, 1);
    deliver(&run, begin_story(&run, story, SUBSCRIBE_NAMES, ""));
    const struct request ops[] = {
        {.kind = OP_CREATE, .create = {.at = story_at("d"), .kind = KIND_DIRECTORY, .mode = 0755}},
        {.kind = OP_CREATE, .create = {.at = story_at("d/f"), .kind = KIND_FILE, .mode = 0644}}};
    apply_told(&run, story, (struct request){.kind = OP_MULTI, .multi = {ops, 2}});
    end_story(&run, story, "d");
}

static void test_a_directory_is_emptied_and_removed_at_once(void **unused)
{
    struct run run;
    struct story *story = story_new();
    (void)unused;
    story_make(story, "d", KIND_DIRECTORY);
    story_make(story, "d/f", KIND_FILE);
    story_write(story, "d/f", "text");
    deliver(&run, begin_story(&run, story, SUBSCRIBE_ALL, ""));
    const struct request ops[] = {rename_of("d/f", "f"),
                                  {.kind = OP_DELETE, .delete = {.at = story_at("d"), .version = NO_VERSION_CHECK}}};
    apply_told(&run, story, (struct request){.kind = OP_MULTI, .multi = {ops, 2}});
    end_story(&run, story, "f");
}

/* Another session's unborn file has a little data, and its first commit makes the file large. */
static void test_content_stays_at_a_birth(void **unused)
{
    struct run run;
    struct story *story = story_new();
    const struct op_create create = {
        .at = story_at("f"), .kind = KIND_FILE, .mode = 0644, .unborn = true, .data = {"text", 4}};
    static const char large[LIMIT_LISTED_CONTENT_BYTES + 1];
    const struct edit edit = {.kind = EDIT_PUT, .data = {large, sizeof large}};
    const struct op_write write = {.at = story_at("f"), .version = NO_VERSION_CHECK, .edits = &edit, .count = 1};
    (void)unused;
    story_version(story, STATE_VERSION);
    const uint64_t writer = story_session(story, 1);
    assert_int_equal(story_apply(story, (struct request){.kind = OP_CREATE, .create = create}), ERR_OK);
    story_session(story, 2);
    struct mount *mount = begin_story(&run, story, SUBSCRIBE_NAMES, "");
    subscriber_allow_absent(mount->subscriber);
    deliver(&run, mount);

    story->session = writer;
    apply_told(&run, story, (struct request){.kind = OP_WRITE, .write = write});
    deliver(&run, mount);
    const uint64_t id = story_stat(story, "f").id;
    assert_true(node_is_large_directory(state_node(run.state, ROOT_ID)));
    assert_false(data_is_absent(node_data(state_node(mount->view, id))));
    end_story(&run, story, "f");
}

/* The file d/large fills a slice, so a listing pauses after it. */
static struct story *story_with_large_file(void)
{
    struct story *story = story_new();
    char *large = memset(calloc(1, LIMIT_DATA_BYTES), 'x', LIMIT_DATA_BYTES - 1);
    story_version(story, STATE_VERSION);
    story_make(story, "d", KIND_DIRECTORY);
    story_make(story, "d/large", KIND_FILE);
    story_write(story, "d/large", large);
    free(large);
    return story;
}

/* A name moves while the listing pauses. The mount must end up with everything, including this path. */
static void move_during_listing(const char *from, const char *to, const char *path)
{
    struct run run;
    struct story *story = story_with_large_file();
    story_make(story, "d/small", KIND_FILE);
    story_make(story, "d/later", KIND_DIRECTORY);
    story_make(story, "d/later/inner", KIND_DIRECTORY);
    story_make(story, "d/later/inner/file", KIND_FILE);
    story_make(story, "file", KIND_FILE);
    assert_int_equal(story_link(story, "file", "name"), ERR_OK);
    assert_int_equal(story_link(story, "d/later/inner/file", "d/later/name"), ERR_OK);
    struct mount *mount = begin_story(&run, story, SUBSCRIBE_ALL, "");
    assert_true(subscriber_work(run.subscriptions, mount->subscriber, run.state));
    apply_told(&run, story, rename_of(from, to));
    end_story(&run, story, path);
}

static void test_a_file_with_two_names_moves_ahead_of_the_listing(void **unused)
{
    (void)unused;
    move_during_listing("file", "d/later/inner/moved", "name");
}

static void test_a_further_name_moves_behind_the_listing(void **unused)
{
    (void)unused;
    move_during_listing("d/later/name", "moved", "moved");
}

static void test_the_name_listed_last_is_renamed(void **unused)
{
    (void)unused;
    move_during_listing("d/large", "d/renamed", "d/small");
}

/* The listing pauses after the large file. The locked file then moves to a place that no listing will come to. */
static void move_locked_during_listing(enum subscription_kind kind, const char *listed)
{
    struct run run;
    struct story *story = story_with_large_file();
    story_make(story, "d/locked", KIND_FILE);
    story_session(story, 1);
    const struct op_lock lock = {
        .id = story_stat(story, "d/locked").id, .space = LOCK_FLOCK, .exclusive = true, .end = UINT64_MAX};
    assert_int_equal(story_apply(story, (struct request){.kind = OP_LOCK, .lock = lock}), ERR_OK);
    story_session(story, 2);
    struct mount *mount = begin_story(&run, story, kind, listed);
    assert_true(subscriber_work(run.subscriptions, mount->subscriber, run.state));
    apply_told(&run, story, rename_of("d/locked", "moved"));
    end_story(&run, story, "moved");
}

static void test_a_locked_file_moves_behind_the_listing(void **unused)
{
    (void)unused;
    move_locked_during_listing(SUBSCRIBE_ALL, "");
}

static void test_a_locked_file_leaves_a_directory_that_is_being_listed(void **unused)
{
    (void)unused;
    move_locked_during_listing(SUBSCRIBE_NAMES, "d");
}

/* --- hostile input --- */

/* Each step of damaged records is either refused or accepted, without a crash. */
static void test_spoiled_records_are_no_harm(void **unused)
{
    struct workload random = {.random = 5};
    size_t taken = 0, steps = 0;
    (void)unused;
    FOR_SEEDS (seed, SPOILED) {
        struct view_bytes records = {0};
        view_sample(1 + seed % 8, &records);
        steps += view_play((struct bytes){records.at, records.len});
        for (size_t i = 0; i < 1 + seed % 5; i++)
            records.at[workload_random(&random, records.len)] = (uint8_t)workload_random(&random, 256);
        taken += view_play((struct bytes){records.at, records.len});
        view_bytes_free(&records);
    }
    print_message("%d times: %d of %d steps taken\n", SPOILED, (int)taken, (int)steps);
    assert_true(taken > 0 && taken < steps);
}

#endif

#ifdef PACT_PLANT
enum view_bug view_planted;

/* An argument selects a planted bug, with which the test must fail. */
int main(int argc, char **argv)
{
    const struct CMUnitTest planted[] = {
        cmocka_unit_test(test_views_are_what_there_is),
    };
    view_planted = argc > 1 ? (enum view_bug)atoi(argv[1]) : VIEW_BUG_NONE;
    return cmocka_run_group_tests(planted, NULL, NULL);
}
#else
int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_directory_changes_as_it_leaves),
        cmocka_unit_test(test_a_directory_is_made_with_a_name_in_it),
        cmocka_unit_test(test_a_file_with_two_names_moves_ahead_of_the_listing),
        cmocka_unit_test(test_a_further_name_moves_behind_the_listing),
        cmocka_unit_test(test_the_name_listed_last_is_renamed),
        cmocka_unit_test(test_a_locked_file_moves_behind_the_listing),
        cmocka_unit_test(test_a_locked_file_leaves_a_directory_that_is_being_listed),
        cmocka_unit_test(test_a_directory_is_emptied_and_removed_at_once),
        cmocka_unit_test(test_content_stays_at_a_birth),
        cmocka_unit_test(test_spoiled_records_are_no_harm),
        cmocka_unit_test(test_views_are_what_there_is),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
#endif
