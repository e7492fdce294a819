/* Entries that could block a replica's loop for long are split into steps, or take linear time.
 *
 * The tests count the steps. Processor time is compared with that of a plain entry of the same size, so that the limits
 * hold in every build. With PACT_FULL_SIZE=1 the tests take the largest sizes; use an optimised build for that. */
/* Label: slow */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <float.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/base/number.h"
#include "replica/state/apply/apply.h"
#include "replica/state/apply/split.h"
#include "replica/zk/convert/convert_acl.h"
#include "replica/zk/watch/events.h"
#include "tests/support/state_client.h"
#include "tests/support/timed.h"

enum { OPS = 1000, ACL_ITEMS = 1000, NAME_BYTES = 32, MANY = 2 * LIMIT_CLOSE_NAMES };

static int sized(int quick, int full)
{
    return getenv("PACT_FULL_SIZE") != NULL ? full : quick;
}

static double processor_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

/* Applies a request of the story's session without the checks of story_apply. Returns the time that it took. */
static double apply(struct story *story, const struct request *request, int expected)
{
    struct session_info info = {0};
    state_session(story->state, story->session, &info);
    const uint64_t number = story->session == 0 ? 0 : info.last_number + 1;
    const struct entry entry = {.zxid = state_zxid(story->state) + 1,
                                .session = story->session,
                                .number = number,
                                .awaited = number,
                                .request = *request};
    const double from_ms = processor_ms();
    state_apply(story->state, &entry, &story->result, &story->changes);
    assert_int_equal(story->result.code, expected);
    return processor_ms() - from_ms;
}

static const char *numbered(char to[NAME_BYTES], const char *prefix, int number)
{
    snprintf(to, NAME_BYTES, "%s%d", prefix, number);
    return to;
}

static void make_files(struct story *story, const char *prefix, int count, struct lifetime lifetime)
{
    char name[NAME_BYTES];
    for (int i = 0; i < count; i++) {
        const struct op_create create = {
            .at = story_at(numbered(name, prefix, i)), .kind = KIND_FILE, .lifetime = lifetime};
        apply(story, &(struct request){.kind = OP_CREATE, .create = create}, ERR_OK);
    }
}

static int setup(void **arg)
{
    struct story *story = *arg = story_new();
    story->changes.for_clients = true;
    story_apply(story, (struct request){.kind = OP_SET_CLUSTER, .set_cluster = {{1}}});
    story_version(story, STATE_VERSION_LONG_CLOSES);
    story_session(story, 1);
    return 0;
}

static int teardown(void **arg)
{
    story_free(*arg);
    return 0;
}

/* --- the end of a session --- */

static bool take_first(void *arg, const struct op_delete *op)
{
    *(struct op_delete *)arg = *op;
    return false;
}

static void a_session_that_owns_much_ends_in_steps(void **arg)
{
    struct story *story = *arg;
    const uint64_t owner = story->session;
    const struct op_lock lock = {.id = ROOT_ID, .space = LOCK_FLOCK, .exclusive = true, .end = UINT64_MAX};
    struct request request = {.kind = OP_DELETE};
    struct session_info info;
    make_files(story, "e", MANY, (struct lifetime){.ephemeral = true});
    apply(story, &(struct request){.kind = OP_LOCK, .lock = lock}, ERR_OK);
    assert_int_equal(story_close(story, owner), ERR_OK);
    assert_int_equal(story->changes.count, 0);
    story_reload(story);
    story->session = owner;
    apply(story, &(struct request){.kind = OP_NOOP}, ERR_NO_SESSION);
    story->session = 0;
    while (state_each_leftover(story->state, owner, take_first, &request.delete))
        apply(story, &request, ERR_OK);
    assert_true(state_session(story->state, owner, &info) && info.closing && info.locks == 1);
    assert_int_equal(info.ephemerals, LIMIT_CLOSE_NAMES);
    assert_int_equal(story_close(story, owner), ERR_OK);
    assert_false(state_session(story->state, owner, &info));
    assert_true(state_nodes(story->state) == 1 && state_locks(story->state) == 0);
}

static void hard_links_count_as_names_and_a_backup_loses_all_at_once(void **arg)
{
    struct story *story = *arg;
    char name[NAME_BYTES];
    make_files(story, "e", 1, (struct lifetime){.ephemeral = true});
    for (int i = 1; i < MANY; i++)
        apply(story, &(struct request){.kind = OP_LINK, .link = {story_at("e0"), story_at(numbered(name, "e", i))}},
              ERR_OK);
    assert_int_equal(story_close(story, story->session), ERR_OK);
    assert_int_equal(state_nodes(story->state), 1 + MANY);
    assert_true(state_leave_ensemble(story->state));
    assert_int_equal(state_nodes(story->state), 1);
}

/* --- events --- */

static void count_event(void *arg, struct watcher *watcher, const struct watch_event *event)
{
    (void)watcher;
    (void)event;
    ++*(size_t *)arg;
}

/* Returns how many events the last entry raises. It stops after `most`, like a replica that loses its leader. */
static size_t tell_in_steps(struct story *story, struct watches *watches, size_t most)
{
    size_t told = 0;
    struct firing *firing = events_begin(watches, story->state, &story->changes, count_event, &told);
    for (size_t before = 0; told < most && events_step(firing); before = told)
        assert_in_range(told, before, before + 1);
    events_end(firing);
    return told;
}

static void a_move_is_told_in_steps(void **arg)
{
    struct story *story = *arg;
    struct watches *watches = watches_new();
    struct watcher one = {0}, all = {0};
    char name[NAME_BYTES];
    story_make(story, "a", KIND_DIRECTORY);
    make_files(story, "a/f", OPS, (struct lifetime){0});
    for (int i = 0; i < OPS; i++)
        watches_add(watches, &one, bytes_of_text(numbered(name, "/a/f", i)), WATCH_DATA);
    assert_int_equal(story_rename(story, "a", "b"), ERR_OK);
    assert_int_equal(tell_in_steps(story, watches, OPS / 2), OPS / 2);
    assert_int_equal(tell_in_steps(story, watches, SIZE_MAX), OPS / 2);
    assert_int_equal(watches_count(watches).watches, 0);
    watches_add(watches, &all, bytes_of_text("/"), WATCH_RECURSIVE);
    assert_int_equal(tell_in_steps(story, watches, SIZE_MAX), 2 * (OPS + 1));
    watches_free(watches);
}

/* --- linear time --- */

static double convert_items(int32_t count, size_t *len)
{
    static uint8_t wire[ACL_ITEMS * NAME_BYTES], packed[LIMIT_ACL_BYTES];
    struct jute_writer writer = {.at = wire, .size = sizeof wire};
    char name[NAME_BYTES];
    for (int i = 0; i < count; i++) {
        numbered(name, "u", i);
        jute_write_acl(&writer, &(struct zk_acl){ZK_ALL, {{"sasl", 4}, {name, (int32_t)strlen(name)}}});
    }
    const double from_ms = processor_ms();
    for (int i = 0; i < 50 * ACL_ITEMS / count; i++)
        assert_int_equal(convert_acl((struct jute_list){count, wire, writer.len}, (struct bytes){0}, packed, len),
                         ZK_OK);
    return processor_ms() - from_ms;
}

static void a_long_acl_is_converted_in_linear_time(void **arg)
{
    size_t len;
    (void)arg;
    const double short_ms = convert_items(10, &len), long_ms = convert_items(ACL_ITEMS, &len);
    assert_int_equal(len, ACL_ITEMS * sizeof "\037sasl:u999" - 110);
    assert_timed(long_ms < 5 * short_ms);
}

static double create_below(struct story *story, const char *prefix, int expected)
{
    static struct request ops[OPS];
    static char names[OPS][NAME_BYTES];
    for (int i = 0; i < OPS; i++)
        ops[i] = client_create(numbered(names[i], prefix, i), NULL, acl_of("r world:anyone"));
    return apply(story, &(struct request){.kind = OP_MULTI, .multi = {ops, OPS}}, expected);
}

static void a_long_acl_costs_a_multi_little(void **arg)
{
    struct story *story = *arg;
    uint8_t acl[LIMIT_ACL_BYTES];
    char name[NAME_BYTES];
    size_t len = 0;
    for (int i = 0; i < ACL_ITEMS; i++)
        assert_true(acl_add(acl, &len, ACL_ALL, bytes_of_text("sasl"), bytes_of_text(numbered(name, "u", i))));
    story->session = 0;
    assert_int_equal(client_make_for(story, "long", NULL, (struct bytes){acl, len}), ERR_OK);
    assert_int_equal(client_make(story, "open", NULL), ERR_OK);
    client_session(story, 2, "sasl:u999");
    const double open_ms = create_below(story, "open/", ERR_OK), long_ms = create_below(story, "long/", ERR_OK);
    assert_timed(long_ms < 3 * open_ms);
    client_session(story, 3, "sasl:u1000"); /* The cached result of the ACL check now belongs to another client. */
    create_below(story, "long/more", ERR_ACCESS);
}

/* The last operation fails, so that the deleted znodes come back. */
static double delete_in_vain(struct story *story, const char *prefix)
{
    static struct request ops[OPS];
    static char names[OPS][NAME_BYTES];
    for (int i = 0; i < OPS; i++)
        ops[i] = (struct request){
            .kind = OP_DELETE,
            .delete = {.at = story_at(numbered(names[i], prefix, OPS - 2 - i)), .version = NO_VERSION_CHECK}};
    return apply(story, &(struct request){.kind = OP_MULTI, .multi = {ops, OPS}}, ERR_NO_NODE);
}

static void old_znodes_with_a_ttl_come_back_quickly(void **arg)
{
    struct story *story = *arg;
    make_files(story, "plain", OPS, (struct lifetime){0});
    make_files(story, "timed", 20 * OPS, (struct lifetime){.ttl_ms = 1000});
    const double plain_ms = delete_in_vain(story, "plain"), timed_ms = delete_in_vain(story, "timed");
    assert_timed(timed_ms < 10 * plain_ms);
}

static double write_often(struct story *story, const char *path, uint64_t size)
{
    static struct request ops[OPS];
    const struct edit grow = {.kind = EDIT_TRUNCATE, .offset = size}, put = {EDIT_PUT, 5, {"x", 1}};
    story_make(story, path, KIND_FILE);
    for (int i = 0; i < OPS; i++)
        ops[i] = (struct request){
            .kind = OP_WRITE,
            .write = {.at = story_at(path), .version = NO_VERSION_CHECK, .edits = i == 0 ? &grow : &put, .count = 1}};
    return apply(story, &(struct request){.kind = OP_MULTI, .multi = {ops, OPS}}, ERR_OK);
}

/* A write still visits each of the 256 blocks, but it hashes only the block that it changes. */
static void a_write_does_not_hash_the_holes_of_its_file(void **arg)
{
    const double short_ms = write_often(*arg, "short", LIMIT_BLOCK_BYTES);
    const double sparse_ms = write_often(*arg, "sparse", LIMIT_DATA_BYTES);
    assert_timed(sparse_ms < 20 * short_ms);
}

/* --- many locks --- */

/* Returns the time of an unlock that grants all waiters. Their ranges are disjoint and in no order. */
static double grant_waiters(struct story *story, uint64_t waiters, bool exclusive, bool one_owner)
{
    enum { STRIDE = 1021 };
    struct op_lock lock = {.id = ROOT_ID, .space = LOCK_POSIX, .exclusive = true, .wait = true, .end = UINT64_MAX};
    struct request unlock = {.kind = OP_UNLOCK, .unlock = {.id = ROOT_ID, .scope = UNLOCK_HANDLE}};
    apply(story, &(struct request){.kind = OP_LOCK, .lock = lock}, ERR_OK);
    lock.exclusive = exclusive;
    lock.handle = 1;
    double queue_ms = 0;
    for (uint64_t i = 0; i < waiters; i++) {
        lock.owner = one_owner ? 1 : i + 1;
        lock.start = lock.end = 2 * (i * STRIDE % waiters);
        queue_ms = apply(story, &(struct request){.kind = OP_LOCK, .lock = lock}, ERR_LOCK_WAITS);
    }
    const double unlock_ms = apply(story, &unlock, ERR_OK);
    assert_int_equal(story->changes.count, 1 + waiters);
    unlock.unlock.handle = 1;
    print_message("%d waiters (%s, %s): the last one queued in %.1f ms, all granted in %.1f ms\n", (int)waiters,
                  exclusive ? "exclusive" : "shared", one_owner ? "one owner" : "an owner each", queue_ms, unlock_ms);
    assert_timed(queue_ms < 2 * unlock_ms);
    apply(story, &unlock, ERR_OK);
    return unlock_ms;
}

/* Shared locks of different owners need no search of the holders, so they are the baseline. */
static void waiters_for_disjoint_ranges_are_granted_quickly(void **arg)
{
    const uint64_t waiters = (uint64_t)sized(LIMIT_NODE_LOCKS / 2, LIMIT_NODE_LOCKS - 1);
    const double shared_ms = grant_waiters(*arg, waiters, false, false);
    const double exclusive_ms = grant_waiters(*arg, waiters, true, false);
    const double one_owner_ms = grant_waiters(*arg, waiters, true, true);
    assert_timed(exclusive_ms < 8 * shared_ms);
    assert_timed(one_owner_ms < 8 * shared_ms);
}

/* --- many ACL lists --- */

/* Makes znodes whose lists all differ. Only the last item of a list admits the client 10.0.0.1. */
static void make_guarded(struct story *story, const char *prefix, int count, int items, bool networks)
{
    uint8_t acl[LIMIT_ACL_BYTES];
    char name[NAME_BYTES];
    size_t common = 0;
    for (int i = 2; i < items; i++) {
        snprintf(name, sizeof name, networks ? "9.%d.%d.0/24" : "u%d.%d", i % 100, i / 100);
        if (common + 2 * NAME_BYTES < sizeof acl)
            acl_add(acl, &common, ACL_ALL, bytes_of_text(networks ? "ip" : "sasl"), bytes_of_text(name));
    }
    story->session = 0;
    for (int i = 0; i < count; i++) {
        size_t len = common;
        assert_true(acl_add(acl, &len, ACL_ALL, bytes_of_text("sasl"), bytes_of_text(numbered(name, "", i))));
        assert_true(acl_add(acl, &len, ACL_ALL, bytes_of_text("ip"), bytes_of_text("10.0.0.0/8")));
        const struct request create = client_create(numbered(name, prefix, i), "x", (struct bytes){acl, len});
        apply(story, &create, ERR_OK);
    }
}

/* Returns the time of a client's multi that checks each znode 8 times, in turn, and then deletes them all. The multi
 * takes less than a millisecond, and the first run finds only the short lists in the processor's cache. So the fastest
 * of several runs counts. */
static double check_guarded(struct story *story, uint64_t client, const char *prefix, int count)
{
    enum { RUNS = 5 };
    static struct request ops[LIMIT_LARGE_MULTI];
    static char names[LIMIT_LARGE_MULTI][NAME_BYTES];
    const int checks = (int)number_min(8 * (uint64_t)count, LIMIT_LARGE_MULTI);
    story->session = client;
    for (int i = 0; i < checks; i++)
        ops[i] = (struct request){.kind = OP_CHECK,
                                  .check = {.at = story_at(numbered(names[i], prefix, i % count)), .version = 0}};
    double check_ms = DBL_MAX;
    for (int run = 0; run < RUNS; run++) {
        const double run_ms = apply(story, &(struct request){.kind = OP_MULTI, .multi = {ops, (size_t)checks}}, ERR_OK);
        check_ms = run_ms < check_ms ? run_ms : check_ms;
    }
    for (int i = 0; i < count; i++)
        ops[i] = (struct request){.kind = OP_DELETE, .delete = {.at = story_at(names[i]), .version = 0}};
    const double delete_ms = apply(story, &(struct request){.kind = OP_MULTI, .multi = {ops, (size_t)count}}, ERR_OK);
    print_message("%d lists of %s: %d checks %.1f ms, deletions %.1f ms\n", count, prefix + strlen("d/"), checks,
                  check_ms, delete_ms);
    return check_ms;
}

static void distinct_long_acls_cost_a_multi_little(void **arg)
{
    struct story *story = *arg;
    const int count = sized(256, 2048);
    const uint64_t client = client_session(story, 2, "ip:10.0.0.1");
    story->session = 0;
    assert_int_equal(client_make(story, "d", NULL), ERR_OK);
    make_guarded(story, "d/two", count, 2, false);
    const double short_ms = check_guarded(story, client, "d/two", count);
    make_guarded(story, "d/users", count, ACL_ITEMS, false);
    const double users_ms = check_guarded(story, client, "d/users", count);
    make_guarded(story, "d/networks", count, ACL_ITEMS, true);
    const double networks_ms = check_guarded(story, client, "d/networks", count);
    assert_timed(users_ms < 4 * short_ms && networks_ms < 4 * short_ms);
}

/* --- deep directories --- */

enum { DEPTH = 2000, PATH_OPS = LIMIT_REQUEST_BYTES / (2 * DEPTH) };

/* Makes a chain of directories that are all called "d", and returns the id of the last. */
static uint64_t make_deep(struct story *story)
{
    uint64_t id = ROOT_ID;
    for (int i = 0; i < DEPTH; i++, id = story->result.id) {
        const struct op_create create = {.at = {id, {"d", 1}}, .kind = KIND_DIRECTORY, .mode = 0777};
        apply(story, &(struct request){.kind = OP_CREATE, .create = create}, ERR_OK);
    }
    return id;
}

static double repeat(struct story *story, uint64_t session, struct request op, size_t count, int expected)
{
    static struct request ops[LIMIT_MULTI_OPS + 1];
    for (size_t i = 0; i < count; i++)
        ops[i] = op;
    story->session = session;
    return apply(story, &(struct request){.kind = OP_MULTI, .multi = {ops, count}}, expected);
}

static struct request create_in(struct where directory)
{
    return (struct request){.kind = OP_CREATE,
                            .create = {.at = directory, .kind = KIND_FILE, .lifetime = {.sequential = true}}};
}

/* Opens a session whose key may write below "d". */
static uint64_t open_team_session(struct story *story)
{
    static const uint8_t key[PRINCIPAL_KEY_BYTES] = "the key of a team";
    const struct op_grant grant = {.name = {"team", 4}, .at = story_at("d"), .write = true, .key = {key, sizeof key}};
    apply(story, &(struct request){.kind = OP_GRANT, .grant = grant}, ERR_OK);
    const struct op_create_session open = {.nonce = {3}, .timeout_ms = 10000, .principal = story->result.zxid};
    story->session = 0;
    apply(story, &(struct request){.kind = OP_CREATE_SESSION, .create_session = open}, ERR_OK);
    return story->result.id;
}

static void a_deep_directory_costs_a_multi_little(void **arg)
{
    static char path[2 * DEPTH];
    struct story *story = *arg;
    const uint64_t admin = story->session, client = client_session(story, 2, "ip:10.0.0.1");
    story->session = admin;
    story_version(story, STATE_VERSION_MULTI_LIMIT);
    const struct request by_id = create_in((struct where){make_deep(story), {"", 0}});
    const uint64_t team = open_team_session(story);
    for (size_t i = 0; i < sizeof path; i++)
        path[i] = i % 2 == 0 ? 'd' : '/';
    const struct request by_path = create_in((struct where){ROOT_ID, {path, sizeof path}});
    const double flat_ms = repeat(story, admin, create_in(story_at("")), LIMIT_MULTI_OPS, ERR_OK);
    const double path_ms = repeat(story, client, by_path, PATH_OPS, ERR_OK);
    const double admin_ms = repeat(story, admin, by_id, LIMIT_MULTI_OPS, ERR_OK);
    const double team_ms = repeat(story, team, by_id, LIMIT_MULTI_OPS, ERR_OK);
    repeat(story, team, by_id, LIMIT_MULTI_OPS + 1, ERR_TOO_BIG);
    const struct op_check absent = {
        .at = {by_id.create.at.id, {path, sizeof path - 1}}, .version = NO_VERSION_CHECK, .must_not_exist = true};
    const double absent_ms = repeat(story, team, (struct request){.kind = OP_CHECK, .check = absent}, PATH_OPS, ERR_OK);
    assert_int_equal(state_nodes(story->state), 1 + DEPTH + PATH_OPS + 3 * LIMIT_MULTI_OPS);
    print_message("%u creates: flat %.1f ms, at depth %d %.1f ms, with a granted key %.1f ms\n", LIMIT_MULTI_OPS,
                  flat_ms, DEPTH, admin_ms, team_ms);
    print_message("%d paths of that depth: creates %.1f ms, checks of absent ones %.1f ms\n", PATH_OPS, path_ms,
                  absent_ms);
    assert_timed(admin_ms < 10 * flat_ms && team_ms < 10 * flat_ms);
    assert_timed(path_ms < 20 * flat_ms && absent_ms < 20 * flat_ms);
}

/* --- large requests --- */

/* Returns the time of the request's last entry, and sets *parts_ms to that of all its parts together. */
static double apply_in_parts(struct story *story, struct request request, double *parts_ms)
{
    struct split *split;
    double last_ms = 0;
    assert_int_equal(split_new(&request, &split), ERR_OK);
    *parts_ms = 0;
    for (size_t i = 0; i < split_count(split); i++) {
        *parts_ms += last_ms;
        split_request(split, i, &request);
        last_ms = apply(story, &request, ERR_OK);
    }
    split_free(split);
    return last_ms;
}

static void the_last_entry_of_a_large_file_copies_nothing(void **arg)
{
    static struct request ops[LIMIT_LARGE_MULTI];
    struct story *story = *arg;
    uint8_t *bytes = memset(malloc(LIMIT_FILE_BYTES), 'x', LIMIT_FILE_BYTES);
    struct request create = create_in(story_at(""));
    double parts_ms, other_ms;
    story_version(story, STATE_VERSION_DRAFTS);
    create.create.data = (struct bytes){bytes, LIMIT_FILE_BYTES};
    const double create_ms = apply_in_parts(story, create, &parts_ms);
    struct edit edit = {EDIT_PUT, 1, {bytes, LIMIT_FILE_BYTES - 1}};
    const struct request write = {.kind = OP_WRITE,
                                  .write = {{story->result.id, {"", 0}}, NO_VERSION_CHECK, &edit, .count = 1}};
    const double shifted_ms = apply_in_parts(story, write, &other_ms);
    edit.data.len = 1;
    const double small_ms = repeat(story, story->session, write, LIMIT_MULTI_OPS, ERR_OK);
    const size_t count = (size_t)sized(2 * OPS, LIMIT_LARGE_MULTI);
    create.create.data.len = 1000;
    for (size_t i = 0; i < count; i++)
        ops[i] = create;
    client_set_acl(story, "", acl_of("rwcda world:anyone"), 7);
    client_session(story, 2, "ip:10.0.0.1");
    const double multi_ms = apply_in_parts(story, (struct request){.kind = OP_MULTI, .multi = {ops, count}}, &other_ms);
    print_message("16 MiB: all parts %.1f ms, the last entry %.2f ms, at an offset %.1f ms\n", parts_ms, create_ms,
                  shifted_ms);
    print_message("%u small edits of that file: %.1f ms; %zu creates of 1000 bytes: %.1f ms\n", LIMIT_MULTI_OPS,
                  small_ms, count, multi_ms);
    assert_timed(create_ms < parts_ms / 4 && shifted_ms < 5 * parts_ms && small_ms < 5 * parts_ms);
    free(bytes);
}

/* --- the search for expired znodes --- */

static double search_expired(struct story *story, int64_t now_ns, size_t expected)
{
    struct op_delete found = {0};
    size_t count = 0;
    const double from_ms = processor_ms();
    while (state_next_due(story->state, now_ns, found.at.id, &found))
        count++;
    assert_int_equal(count, expected);
    return processor_ms() - from_ms;
}

static void the_search_visits_only_what_expires(void **arg)
{
    const int64_t second_ns = 1000000000;
    const int count = sized(20 * OPS, 200 * OPS);
    struct story *story = *arg;
    make_files(story, "late", count, (struct lifetime){.ttl_ms = 60000});
    make_files(story, "soon", 10, (struct lifetime){.ttl_ms = 1000});
    const double few_ms = search_expired(story, state_stamp_ns(story->state) + second_ns, 10);
    const double all_ms = search_expired(story, state_stamp_ns(story->state) + 60 * second_ns, (size_t)count + 10);
    print_message("%d znodes with a TTL: 10 expired ones are found in %.3f ms\n", count, few_ms);
    assert_timed(few_ms < all_ms / 50);
}

/* In a virtual machine, the first use of a page can cost ten times as much as that of another page. So the heap gets
 * all its pages before anything is measured. */
static int touch_heap(void **unused)
{
    enum { HEAP_BYTES = 128 * MIB };
    (void)unused;
    mallopt(M_MMAP_MAX, 0);
    mallopt(M_TRIM_THRESHOLD, -1);
    void *heap = malloc(HEAP_BYTES);
    if (heap == NULL)
        return -1;
    explicit_bzero(heap, HEAP_BYTES);
    free(heap);
    return 0;
}

#define STORY_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY_TEST(a_session_that_owns_much_ends_in_steps),
        STORY_TEST(hard_links_count_as_names_and_a_backup_loses_all_at_once),
        STORY_TEST(a_move_is_told_in_steps),
        cmocka_unit_test(a_long_acl_is_converted_in_linear_time),
        STORY_TEST(a_long_acl_costs_a_multi_little),
        STORY_TEST(old_znodes_with_a_ttl_come_back_quickly),
        STORY_TEST(a_write_does_not_hash_the_holes_of_its_file),
        STORY_TEST(waiters_for_disjoint_ranges_are_granted_quickly),
        STORY_TEST(distinct_long_acls_cost_a_multi_little),
        STORY_TEST(a_deep_directory_costs_a_multi_little),
        STORY_TEST(the_last_entry_of_a_large_file_copies_nothing),
        STORY_TEST(the_search_visits_only_what_expires),
    };
    return cmocka_run_group_tests(tests, touch_heap, NULL);
}
