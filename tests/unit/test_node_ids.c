/* Pins the numbers that the kernel keeps across a reload. Release 1.4.0 has given out these numbers, so none may
 * change: a write to an open .pact/data would otherwise reach another file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fs/mount/base/alias_id.h"
#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/base/request_id.h"
#include "fs/mount/base/unnamed.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/past/past_table.h"
#include "fs/mount/versions/version_store.h"
#include "proto/os/shared_memory.h"

enum { ID = 0x1234 };

/* `test` is the one function that must recognise the node ID, or NULL for a znode. */
static void expect_node_id(uint64_t found, uint64_t released, bool (*test)(uint64_t nodeid))
{
    bool (*const tests[])(uint64_t nodeid) = {alias_is, version_is, unnamed_is, past_is, control_is};
    assert_int_equal(found, released);
    for (size_t i = 0; i < sizeof tests / sizeof *tests; i++)
        assert_int_equal(tests[i](released), tests[i] == test);
}

static void znodes_and_aliases(void **unused)
{
    (void)unused;
    const struct mount mount = {.root = 7};
    expect_node_id(inode_of(&mount, 7), 1, NULL);
    expect_node_id(inode_of(&mount, LIMIT_NODE_ID), 0x001fffffffffffff, NULL);
    expect_node_id(alias_of(ID, 8), 0x0800000000001234, alias_is);
    expect_node_id(alias_of(ID, 7), 0x0f00000000001234, alias_is);
    assert_int_equal(alias_resolve(0x0f00000000001234), ID);
}

static void control_files(void **unused)
{
    (void)unused;
    static const struct {
        uint64_t nodeid;
        const char *name;
    } files[] = {
        {0x8100000000001234, ".pact"},   {0x8200000000001234, "stat"},     {0x8300000000001234, "children"},
        {0x8400000000001234, "quota"},   {0x8500000000001234, "data"},     {0x8600000000001234, "locks"},
        {0x8700000000001234, "session"}, {0x8800000000001234, "ensemble"}, {0x8900000000001234, "calls"},
        {0x8a00000000001234, "metrics"}, {0x8b00000000001234, "at"},       {0x8c00000000001234, "txn"},
        {0x8280000000001234, "turn"},
    };
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        const enum control kind = control_kind(files[i].nodeid);
        assert_string_equal(control_file_name(kind), files[i].name);
        assert_int_equal(control_id(files[i].nodeid), ID);
        expect_node_id(control_ino(kind, ID), files[i].nodeid, control_is);
    }
    assert_int_equal(sizeof files / sizeof *files, CONTROL_END - CONTROL_DIRECTORY);
}

static void past_directories(void **unused)
{
    (void)unused;
    const uint64_t released = 0x4000000009a01234;
    expect_node_id(past_control_ino(past_sibling(past_top(9), ID), CONTROL_DATA), released, past_is);
    assert_int_equal(past_number(released), 9);
    assert_int_equal(past_at(released), ID);
    assert_int_equal(past_control(released), CONTROL_DATA);
}

static void versions_and_unnamed_files(void **unused)
{
    (void)unused;
    struct version_store *store = shared_memory_map(-1, sizeof *store);
    expect_node_id(VERSIONS_DIRECTORY, 0x1000000000000000, version_is);
    expect_node_id(version_new_ino(store, ID), 0x1000000000041234, version_is);
    assert_int_equal(version_index(0x1000000000041234), ID);
    expect_node_id(unnamed_new(handover_map(-1)), 0x2000000000000001, unnamed_is);
}

static void marks_of_handles_and_requests(void **unused)
{
    (void)unused;
    assert_int_equal(GHOST_FH, 0x8000000000000000);
    assert_int_equal(HANDOVER_EXPECTED, 0x8000000000000000);
    assert_int_equal(REQUEST_INDIRECT, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(znodes_and_aliases),
        cmocka_unit_test(control_files),
        cmocka_unit_test(past_directories),
        cmocka_unit_test(versions_and_unnamed_files),
        cmocka_unit_test(marks_of_handles_and_requests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
