/* What a tree counts for (replica/state/node_cost.c) against the resident memory that it takes, for several shapes
 * of tree. Each shape is built in a process of its own. Under a sanitizer nothing is measured. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "proto/os/process_memory.h"
#include "replica/state/apply/apply.h"
#include "replica/state/tree_limit.h"
#include "tests/support/state_client.h"

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SANITIZED 1
#elif defined(__has_feature)
#define SANITIZED (__has_feature(address_sanitizer) || __has_feature(thread_sanitizer))
#else
#define SANITIZED 0
#endif

/* The index of an ACL list is not counted, and adds 6 % to the shape that has lists. */
enum { TREE_BYTES = 24 * MIB, MOST_PERCENT = 108 };

static const char filler[LIMIT_DATA_BYTES];

/* Returns the id of the znode. */
static uint64_t carry_out(struct state *state, struct request request)
{
    struct result result;
    state_apply(state, &(struct entry){.zxid = state_zxid(state) + 1, .request = request}, &result, NULL);
    if (result.code != ERR_OK)
        abort();
    return result.id;
}

/* Returns a new name in the root, of so many bytes. It is valid until the next call. */
static struct where fresh_name(const struct state *state, int len)
{
    static char name[LIMIT_NAME_BYTES + 1];
    snprintf(name, sizeof name, "%0*llu", len, (unsigned long long)state_zxid(state));
    return story_at(name);
}

static uint64_t add_file(struct state *state, int name_len, size_t bytes, struct bytes acl)
{
    const struct op_create op = {fresh_name(state, name_len), KIND_FILE, .data = {filler, bytes}, .acl = acl};
    return carry_out(state, (struct request){.kind = OP_CREATE, .create = op});
}

static uint64_t add_plain(struct state *state, size_t bytes)
{
    return add_file(state, 10, bytes, (struct bytes){0});
}

static void edit_file(struct state *state, uint64_t id, struct edit edit)
{
    const struct op_write op = {.at = {.id = id}, .version = NO_VERSION_CHECK, .edits = &edit, .count = 1};
    carry_out(state, (struct request){.kind = OP_WRITE, .write = op});
}

static void add_links(struct state *state, size_t count)
{
    const uint64_t id = add_plain(state, 0);
    for (size_t i = 0; i < count; i++)
        carry_out(state, (struct request){.kind = OP_LINK, .link = {{.id = id}, fresh_name(state, 10)}});
}

static void add_sized(struct state *state, size_t bytes)
{
    add_plain(state, bytes);
}

static void add_named(struct state *state, size_t len)
{
    add_file(state, (int)len, 0, (struct bytes){0});
}

static void add_directory(struct state *state, size_t ttl_ms)
{
    const struct op_create op = {fresh_name(state, 10), KIND_DIRECTORY, .lifetime.ttl_ms = ttl_ms};
    carry_out(state, (struct request){.kind = OP_CREATE, .create = op});
}

static void add_attributed(struct state *state, size_t bytes)
{
    const struct op_xattr op = {{.id = add_plain(state, 0)}, bytes_of_text("user.a"), {filler, bytes}, XATTR_ANY};
    carry_out(state, (struct request){.kind = OP_SET_XATTR, .xattr = op});
}

static void add_guarded(struct state *state, size_t bytes)
{
    add_file(state, 10, bytes, acl_of("rwcda digest:someone:2jmj7l5rSw0yVb/vlWAYkK/YBwk=, r ip:10.0.0.0/8"));
}

/* The file grows by appends of an odd size, and is then overwritten here and there. */
static void add_edited(struct state *state, size_t bytes)
{
    enum { PIECE = 9001 };
    const uint64_t id = add_plain(state, 0);
    for (size_t size = 0; size + PIECE <= bytes; size += PIECE)
        edit_file(state, id, (struct edit){.kind = EDIT_APPEND, .data = {filler, PIECE}});
    for (size_t at = 0; at < bytes / 2; at += PIECE)
        edit_file(state, id, (struct edit){EDIT_PUT, at, {filler, 10}});
}

static void add_truncated(struct state *state, size_t bytes)
{
    edit_file(state, add_plain(state, 4 * bytes), (struct edit){.kind = EDIT_TRUNCATE, .offset = bytes});
}

static const struct shape {
    const char *name;
    void (*add)(struct state *state, size_t size);
    size_t size;
    unsigned least_percent; /* the least resident memory, as a percentage of the counted size */
} shapes[] = {
    {"empty files", add_sized, 0, 95},
    {"files of 100 bytes", add_sized, 100, 95},
    {"files of a block and a byte", add_sized, LIMIT_BLOCK_BYTES + 1, 95},
    {"files of 1 MiB", add_sized, (size_t)LIMIT_DATA_BYTES, 95},
    {"edited large files", add_edited, 500000, 95},
    {"truncated files", add_truncated, 10000, 95},
    {"directories with a TTL", add_directory, 1000, 95},
    {"names of 255 bytes", add_named, LIMIT_NAME_BYTES, 95},
    {"small attributes", add_attributed, 1, 95},
    {"large attributes", add_attributed, 60000, 95},
    {"ACL lists", add_guarded, 0, 95},
    {"files with two names", add_links, 1, 95},
    {"files with 1,000 names", add_links, 999, 60},
};

/* Returns the resident memory as a percentage of what is counted. */
static int measure_shape(const struct shape *shape)
{
    prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0); /* Huge pages would round the figure up by 2 MiB. */
    const uint64_t before = process_memory_used(MEMORY_MACHINE);
    struct state *state = state_new();
    carry_out(state, (struct request){.kind = OP_SET_STATE_VERSION, .state_version = STATE_VERSION});
    while (state_tree_bytes(state) < TREE_BYTES)
        shape->add(state, shape->size);
    const uint64_t percent = (process_memory_used(MEMORY_MACHINE) - before) * 100 / state_tree_bytes(state);
    return percent < UINT8_MAX ? (int)percent : UINT8_MAX;
}

static void the_count_is_the_resident_memory(void **state)
{
    (void)state;
    if (SANITIZED)
        skip();
    for (const struct shape *shape = shapes; shape < shapes + sizeof shapes / sizeof *shapes; shape++) {
        int status;
        const pid_t child = fork();
        if (child == 0)
            _exit(measure_shape(shape));
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(WIFEXITED(status));
        print_message("%-30s resident: %d %% of the count\n", shape->name, WEXITSTATUS(status));
        assert_in_range(WEXITSTATUS(status), sizeof(void *) == 8 ? shape->least_percent : 0, MOST_PERCENT);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_count_is_the_resident_memory)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
