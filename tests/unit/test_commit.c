/* Tests the order of commits to one file when the committing threads overtake each other, and the merging of writes
 * through separate handles. No overwritten byte may come back, and no write may be lost. The mount's real handles and
 * commits run on the test's own tree, because call_submit is wrapped (tests/CMakeLists.txt). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
/* cmocka needs those above */
#include <cmocka.h>

#include <pthread.h>
#include <semaphore.h>

#include "fs/mount/files/handle.h"
#include "fs/mount/files/writeback.h"
#include "fs/mount/ops/commit/commit.h"
#include "fs/mount/ops/common/call.h"
#include "fs/mount/processes/fence.h"
#include "tests/support/state_story.h"

static struct story *story;
static struct mount mount;
static uint64_t id; /* of the file */
static bool held;   /* The next submission announces itself, and then waits for `go_on`. */
static sem_t waits, go_on;

/* The linker redirects the mount's calls to these functions. */
const struct state *read_tree(struct client *client) __asm__("__wrap_client_lock");
void end_read(struct client *client) __asm__("__wrap_client_unlock");
int may_write(const struct client *client) __asm__("__wrap_client_writable");
void apply_at_once(struct call *call, const struct request *request) __asm__("__wrap_call_submit");

const struct state *read_tree(struct client *client)
{
    (void)client;
    return story->state;
}

void end_read(struct client *client)
{
    (void)client;
}

int may_write(const struct client *client)
{
    (void)client;
    return ERR_OK;
}

/* The tree shows the change before the caller gets the result. */
void apply_at_once(struct call *call, const struct request *request)
{
    if (held) {
        held = false;
        sem_post(&waits);
        sem_wait(&go_on);
    }
    assert_int_equal(story_apply(story, *request), ERR_OK);
    files_changed(&mount, &story->changes);
    call->finish(call, &story->result);
    call_free(call);
}

static void commit_by_itself(struct handle *handle)
{
    handle_unref(handle); /* Only the test triggers commits. */
}

static int begin(void **unused)
{
    (void)unused;
    story = story_new();
    mount = (struct mount){.root = ROOT_ID, .handover = handover_new(), .files = files_new()};
    mount.own_session = story_session(story, 1);
    mount.handles = handles_new(mount.handover);
    mount.fence = fence_new(0, mount.handover);
    mount.writeback = writeback_new(commit_by_itself, 1000);
    assert_int_equal(story_make(story, "file", KIND_FILE), ERR_OK);
    assert_int_equal(story_write(story, "file", "........"), ERR_OK);
    id = story_stat(story, "file").id;
    return sem_init(&waits, 0, 0) || sem_init(&go_on, 0, 0);
}

static int end(void **unused)
{
    (void)unused;
    handles_free(mount.handles);
    files_free(mount.files);
    fence_free(mount.fence);
    writeback_free(mount.writeback);
    story_free(story);
    return 0;
}

/* Opens the file for reading and writing, as the given process. */
static uint64_t open_file(pid_t process)
{
    struct data *now = node_data(state_node(story->state, id));
    struct handle *handle = handle_new(&mount, id, false, now);
    handle->writable = true;
    handle->tgid = handle->staged.tgid = process;
    assert_true(files_add_writer(mount.files, handle));
    return handle->fh;
}

static void write_at(uint64_t fh, uint64_t offset, const char *text)
{
    struct handle *handle = handle_sharing(handle_lock(&mount, fh));
    assert_int_equal(handle_write(handle, offset, text, strlen(text)), ERR_OK);
    handle_unlock(handle);
}

static void finish(struct call *call, const struct result *result)
{
    assert_int_equal(commit_end(call, result), ERR_OK);
    handle_unref(call->handle);
}

static void *commit(void *fh)
{
    struct handle *handle = handle_committing(handle_lock(&mount, *(uint64_t *)fh));
    commit_begin(handle, call_new_own(&mount, finish));
    return NULL;
}

static void assert_seen(uint64_t fh, const char *expected)
{
    char seen[64] = "";
    struct handle *handle = handle_lock(&mount, fh);
    data_read(handle_read_from(handle, 0, sizeof seen, 0), 0, seen, sizeof seen - 1);
    handle_unlock(handle);
    assert_string_equal(seen, expected);
}

/* Calls `during` after a commit has taken the writes staged through fh, but before the commit is sent. */
static void while_committing(uint64_t fh, void (*during)(uint64_t fh, uint64_t other), uint64_t other)
{
    pthread_t thread;
    held = true;
    assert_int_equal(pthread_create(&thread, NULL, commit, &fh), 0);
    sem_wait(&waits);
    during(fh, other);
    sem_post(&go_on);
    pthread_join(thread, NULL);
}

static void write_and_commit(uint64_t fh, uint64_t other)
{
    (void)fh;
    write_at(other, 0, "new");
    assert_seen(other, "newer...");
    commit(&other);
    assert_seen(other, "newer...");
}

static void a_later_commit_does_not_overtake(void **unused)
{
    (void)unused;
    uint64_t fh = open_file(1);
    write_at(fh, 0, "older");
    while_committing(fh, write_and_commit, fh);
    assert_string_equal(story_text(story, "file"), "newer...");
}

/* Shares the file's staged writes, as the first page fault of a mapping does. */
static void share(uint64_t fh)
{
    struct handle *handle = handle_lock(&mount, fh);
    pthread_mutex_unlock(&handle->lock);
    handles_share(&mount, handle->file);
    handle_unref(handle);
}

static void what_two_wrote_apart_is_joined(void **unused)
{
    (void)unused;
    uint64_t one = open_file(1), two = open_file(2);
    write_at(one, 0, "11");
    write_at(two, 1, "22");
    assert_seen(one, "11......");
    assert_seen(two, ".22.....");
    share(one);
    assert_seen(one, "122.....");
    write_at(one, 2, "3");
    assert_seen(two, "123.....");
    commit(&one);
    assert_string_equal(story_text(story, "file"), "123.....");
}

static void share_and_write(uint64_t fh, uint64_t other)
{
    share(fh);
    assert_seen(fh, "12......");
    assert_seen(other, "12......");
    write_at(fh, 2, "3");
    assert_seen(other, "123.....");
}

static void also_with_what_is_in_flight(void **unused)
{
    (void)unused;
    uint64_t one = open_file(1), two = open_file(2);
    write_at(one, 0, "1");
    write_at(two, 1, "2");
    while_committing(one, share_and_write, two);
    assert_string_equal(story_text(story, "file"), "1.......");
    assert_seen(one, "123.....");
    commit(&one);
    assert_string_equal(story_text(story, "file"), "123.....");
}

static void release_and_write(uint64_t fh, uint64_t other)
{
    struct handle *handle = handle_lock(&mount, fh);
    handle_drop(handle);
    handle_unlock(handle);
    write_at(other, 0, "2");
    assert_seen(other, "21......");
}

/* The handle with the staged writes is released while its commit is in flight. */
static void what_is_written_after_a_release_is_kept(void **unused)
{
    (void)unused;
    uint64_t one = open_file(1), two = open_file(2);
    share(one);
    write_at(one, 0, "11");
    while_committing(one, release_and_write, two);
    assert_seen(two, "21......");
    commit(&two);
    assert_string_equal(story_text(story, "file"), "21......");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_later_commit_does_not_overtake, begin, end),
        cmocka_unit_test_setup_teardown(what_two_wrote_apart_is_joined, begin, end),
        cmocka_unit_test_setup_teardown(also_with_what_is_in_flight, begin, end),
        cmocka_unit_test_setup_teardown(what_is_written_after_a_release_is_kept, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
