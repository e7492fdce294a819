/* A backup file restores exactly the state that was written. Any changed, missing or added byte is detected. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "replica/backup/backup.h"
#include "replica/state/apply/apply.h"
#include "tests/support/effort.h"
#include "tests/support/state_workload.h"

enum { ENTRIES = 600, LARGE_BYTES = 700000, DAMAGES = TIMES(2000), TAKEN_NS = 123456789 };

struct backup_file {
    struct state *state; /* the state from which the backup was made */
    char *at;
    size_t len;
};

static struct state *random_state(uint64_t seed)
{
    struct workload workload = {.random = seed, .stamp_ns = 1};
    struct state *state = state_new();
    struct result result;
    workload_apply(&workload, state, ENTRIES);
    const struct entry large = {
        .zxid = state_zxid(state) + 1,
        .stamp_ns = state_stamp_ns(state),
        .request = {
            .kind = OP_CREATE,
            .create = {.at = {ROOT_ID, {"large", 5}}, .kind = KIND_FILE, .data = {workload_bytes(0), LARGE_BYTES}}}};
    state_apply(state, &large, &result, NULL);
    assert_int_equal(result.code, ERR_OK);
    return state;
}

static int setup(void **data)
{
    struct backup_file *file = calloc(1, sizeof *file);
    assert_non_null(file);
    file->state = random_state(7);
    FILE *to = open_memstream(&file->at, &file->len);
    assert_int_equal(backup_write(file->state, TAKEN_NS, to), ERR_OK);
    fclose(to);
    *data = file;
    return 0;
}

static int teardown(void **data)
{
    struct backup_file *file = *data;
    state_free(file->state);
    free(file->at);
    free(file);
    return 0;
}

static int read_back(const void *at, size_t len, struct backup_info *info, struct state **state, char text[256])
{
    FILE *from = fmemopen((void *)(uintptr_t)at, len, "r");
    assert_non_null(from);
    int code = backup_read(from, info, state, text, 256);
    fclose(from);
    return code;
}

static void test_gives_the_state_back(void **data)
{
    const struct backup_file *file = *data;
    struct backup_info info;
    struct state *state;
    char text[256] = "";
    assert_true(file->len > 2 * (size_t)BACKUP_BLOCK_BYTES); /* several blocks */
    assert_int_equal(read_back(file->at, file->len, &info, &state, text), ERR_OK);
    char *before = state_dump(file->state, false), *after = state_dump(state, false);
    assert_string_equal(before, after);
    assert_int_equal(state_digest(state), state_digest(file->state));
    assert_int_equal(info.zxid, state_zxid(file->state));
    assert_int_equal(info.nodes, state_nodes(file->state));
    assert_int_equal(info.taken_ns, TAKEN_NS);
    assert_memory_equal(info.cluster, state_cluster(file->state), CLUSTER_ID_BYTES);
    free(before);
    free(after);
    state_free(state);
}

static void expect_refusal(const void *at, size_t len, const char *what, size_t where)
{
    struct backup_info info;
    struct state *state;
    char text[256] = "";
    int code = read_back(at, len, &info, &state, text);
    if (code != ERR_CORRUPT && code != ERR_BAD_FORMAT)
        fail_msg("%s at %zu: code %d", what, where, code);
    assert_null(state);
    assert_true(text[0] != '\0');
}

static void test_damage_is_found(void **data)
{
    const struct backup_file *file = *data;
    struct workload random = {.random = 11};
    for (int i = 0; i < DAMAGES; i++) {
        size_t where = workload_random(&random, i % 2 == 0 ? 200 : file->len);
        const char was = file->at[where];
        file->at[where] = (char)((unsigned char)was ^ 1u << workload_random(&random, 8));
        expect_refusal(file->at, file->len, "a changed bit", where);
        file->at[where] = was;
    }
}

static void test_missing_ends_are_found(void **data)
{
    const struct backup_file *file = *data;
    struct workload random = {.random = 12};
    for (int i = 0; i < DAMAGES / 4; i++) {
        size_t len = 1 + workload_random(&random, file->len - 1);
        expect_refusal(file->at, len, "an end", len);
    }
    char *longer = malloc(file->len + 1);
    assert_non_null(longer);
    memcpy(longer, file->at, file->len);
    longer[file->len] = '\n';
    expect_refusal(longer, file->len + 1, "a byte too much", file->len);
    free(longer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_gives_the_state_back),
        cmocka_unit_test(test_damage_is_found),
        cmocka_unit_test(test_missing_ends_are_found),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
