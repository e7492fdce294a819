/* Tests how a replica finds its memory limit, with copies of /proc and /sys from a host, systemd and containers. */
#include <ftw.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "proto/os/process_memory.h"

#define V2_MOUNT "29 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"

static const uint64_t mib = (uint64_t)MIB;

static void put_file(const char *root, const char *name, const char *text)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", root, name);
    for (char *slash = path + strlen(root); (slash = strchr(slash + 1, '/')) != NULL; *slash = '/') {
        *slash = '\0';
        mkdir(path, 0700);
    }
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    assert_int_equal(fclose(file), 0);
}

/* The machine has 512 MiB. */
static int make_root(void **state)
{
    *state = mem_text("/tmp/pact-memory-XXXXXX");
    assert_non_null(mkdtemp(*state));
    put_file(*state, "proc/meminfo", "MemTotal:         524288 kB\nMemFree:          1 kB\n");
    return 0;
}

static int remove_entry(const char *path, const struct stat *stat, int kind, struct FTW *walk)
{
    (void)stat, (void)kind, (void)walk;
    return remove(path);
}

static int remove_root(void **state)
{
    const int failed = nftw(*state, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
    free(*state);
    return failed;
}

static void expect_limit(const char *root, uint64_t bytes, enum memory_source source)
{
    const struct process_memory memory = process_memory_limit(root);
    assert_int_equal(memory.bytes, bytes);
    assert_int_equal(memory.source, source);
}

static void the_lowest_cgroup_of_version_2_counts(void **state)
{
    const char *root = *state;
    put_file(root, "proc/self/cgroup", "0::/system.slice/pactd.service\n");
    put_file(root, "proc/self/mountinfo", "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n" V2_MOUNT);
    put_file(root, "sys/fs/cgroup/system.slice/pactd.service/memory.max", "max\n");
    put_file(root, "sys/fs/memory.max", "1\n"); /* This file is above the cgroup mount, and must be ignored. */
    expect_limit(root, 512 * mib, MEMORY_MACHINE);
    put_file(root, "sys/fs/cgroup/system.slice/memory.max", "268435456\n");
    put_file(root, "sys/fs/cgroup/system.slice/memory.events", "max 9\noom 4\noom_kill 2\noom_group_kill 7\n");
    expect_limit(root, 256 * mib, MEMORY_CGROUP);
    assert_int_equal(process_memory_limit(root).kills, 2);
    put_file(root, "sys/fs/cgroup/system.slice/pactd.service/memory.high", "134217728\n");
    expect_limit(root, 128 * mib, MEMORY_CGROUP);
}

static void a_container_with_its_own_cgroup_namespace(void **state)
{
    put_file(*state, "proc/self/cgroup", "0::/\n");
    put_file(*state, "proc/self/mountinfo", V2_MOUNT);
    put_file(*state, "sys/fs/cgroup/memory.max", "134217728\n");
    expect_limit(*state, 128 * mib, MEMORY_CGROUP);
}

static void a_container_that_has_a_part_of_version_1(void **state)
{
    const char *root = *state;
    put_file(root, "proc/self/cgroup", "5:cpu:/other\n4:blkio,memory:/docker/a b/c\n0::/\n");
    put_file(root, "proc/self/mountinfo",
             "37 36 0:33 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n"
             "39 36 0:36 /docker/a /sys/fs/cgroup/cpu rw - cgroup cgroup rw,blkio,memory\n"
             "40 36 0:36 /docker/a\\040b /sys/fs/cgroup/memory rw - cgroup cgroup rw,blkio,memory\n");
    put_file(root, "sys/fs/cgroup/cpu/memory.limit_in_bytes", "1\n");
    put_file(root, "sys/fs/cgroup/memory/c/memory.limit_in_bytes", "9223372036854771712\n");
    expect_limit(root, 512 * mib, MEMORY_MACHINE);
    put_file(root, "sys/fs/cgroup/memory/memory.limit_in_bytes", "268435456\n");
    expect_limit(root, 256 * mib, MEMORY_CGROUP);
}

static void files_that_make_no_sense_are_ignored(void **state)
{
    expect_limit(*state, 512 * mib, MEMORY_MACHINE);
    put_file(*state, "proc/self/cgroup", "\n:\n0::/a\n");
    put_file(*state, "proc/self/mountinfo",
             "\n - \n1 - cgroup2\n1 2 3 / - cgroup2 a b\n1 2 3 \\ \\04 - cgroup2 a b\n" V2_MOUNT);
    put_file(*state, "sys/fs/cgroup/a/memory.max", "");
    expect_limit(*state, 512 * mib, MEMORY_MACHINE);
}

/* The first three are in the table of pactfs-operations(7). */
static void the_tree_gets_a_part_of_the_memory(void **state)
{
    (void)state;
    assert_int_equal(process_memory_tree_room(&(struct process_memory){.bytes = 256 * mib}), 56 * mib);
    assert_int_equal(process_memory_tree_room(&(struct process_memory){.bytes = 1024 * mib}), 256 * mib);
    assert_int_equal(process_memory_tree_room(&(struct process_memory){.bytes = 8192 * mib}), 2645 * mib);
    assert_int_equal(process_memory_tree_room(&(struct process_memory){1152 * mib, MEMORY_ADDRESS_SPACE, 0}),
                     256 * mib);
    assert_int_equal(process_memory_tree_room(&(struct process_memory){.bytes = 1}), mib);
    assert_int_equal(process_memory_tree_room(&(struct process_memory){0}), 0);
}

#define ROOT_TEST(test) cmocka_unit_test_setup_teardown(test, make_root, remove_root)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ROOT_TEST(the_lowest_cgroup_of_version_2_counts),     ROOT_TEST(a_container_with_its_own_cgroup_namespace),
        ROOT_TEST(a_container_that_has_a_part_of_version_1),  ROOT_TEST(files_that_make_no_sense_are_ignored),
        cmocka_unit_test(the_tree_gets_a_part_of_the_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
