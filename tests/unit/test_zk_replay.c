/* `pactctl import` reads the files that ZooKeeper itself starts from, and refuses logs with a gap. */
#include <dirent.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "fs/pactctl/zookeeper/zk_files.h"
#include "fs/pactctl/zookeeper/zk_restore.h"
#include "tests/support/zk_writer.h"

#define ZXID(epoch, counter) ((int64_t)(epoch) << 32 | (counter))

struct rig {
    char directory[32], text[512];
    struct zk_writer file;
    struct zk_tree tree;
    struct zk_files files;
};

static int setup(void **arg)
{
    struct rig *rig = *arg = calloc(1, sizeof *rig);
    strcpy(rig->directory, "/tmp/pact-zk-XXXXXX");
    return mkdtemp(rig->directory) == NULL;
}

static int teardown(void **arg)
{
    struct rig *rig = *arg;
    DIR *directory = opendir(rig->directory);
    for (const struct dirent *entry; directory != NULL && (entry = readdir(directory)) != NULL;)
        unlinkat(dirfd(directory), entry->d_name, 0);
    if (directory != NULL)
        closedir(directory);
    const int code = rmdir(rig->directory);
    zk_tree_free(&rig->tree);
    zk_files_free(&rig->files);
    free(rig);
    return code;
}

static void save(struct rig *rig, const char *kind, int64_t zxid)
{
    char path[96];
    snprintf(path, sizeof path, "%s/%s.%llx", rig->directory, kind, (long long)zxid);
    FILE *to = fopen(path, "wb");
    assert_non_null(to);
    assert_int_equal(fwrite(rig->file.room, 1, rig->file.writer.len, to), rig->file.writer.len);
    assert_int_equal(fclose(to), 0);
}

/* Saves a snapshot of the root and one child. `last_zxid` is what a server since 3.6 appends, or 0 for an older one. */
static void save_snapshot(struct rig *rig, int64_t zxid, int64_t last_zxid, struct zk_sample child)
{
    snapshot_begin_file(&rig->file);
    snapshot_znode(&rig->file, &(struct zk_sample){.path = "", .data = "", .acl = -1, .creations = 1});
    snapshot_znode(&rig->file, &child);
    snapshot_end_file(&rig->file);
    if (last_zxid != 0)
        jute_write_long(&rig->file.writer, last_zxid);
    save(rig, "snapshot", zxid);
}

/* Saves a log that has one create. */
static void save_create(struct rig *rig, int64_t zxid, const char *path, int32_t creations)
{
    log_begin_file(&rig->file);
    log_begin_txn(&rig->file, ZK_OP_CREATE, zxid, 0x88);
    log_create(&rig->file, path, "text", false, creations);
    log_end_txn(&rig->file);
    save(rig, "log", zxid);
}

static bool read_split(struct rig *rig, const char *log_path)
{
    zk_tree_free(&rig->tree);
    zk_files_free(&rig->files);
    return zk_files_read(rig->directory, log_path, &rig->files, &rig->tree, rig->text, sizeof rig->text);
}

static bool reads(struct rig *rig)
{
    return read_split(rig, NULL);
}

static bool refuses(struct rig *rig, const char *words)
{
    return !reads(rig) && strstr(rig->text, words) != NULL;
}

static struct zk_znode *znode_at(const struct rig *rig, const char *path)
{
    struct zk_znode *znode = zk_tree_find(&rig->tree, zk_text(path));
    assert_non_null(znode);
    return znode;
}

static int32_t first_perms(const struct rig *rig, const char *path)
{
    struct jute_list list = znode_at(rig, path)->acl;
    struct zk_acl acl;
    assert_true(jute_next_acl(&list, &acl));
    return acl.perms;
}

static void the_log_supplies_an_acl_that_the_snapshot_lacks(void **arg)
{
    struct rig *rig = *arg;
    save_snapshot(rig, 5, 6, (struct zk_sample){.path = "/a", .acl = 99});
    assert_true(read_split(rig, rig->directory));
    assert_true(znode_at(rig, "/a")->lacks_acl && first_perms(rig, "/a") == 0);
    assert_non_null(rig->files.warning);
    save_create(rig, 6, "/a", 1);
    assert_true(reads(rig));
    assert_true(!znode_at(rig, "/a")->lacks_acl && first_perms(rig, "/a") == ZK_ALL);
    assert_null(rig->files.warning);
    log_begin_file(&rig->file);
    log_begin_txn(&rig->file, ZK_OP_SET_ACL, 6, 0x88);
    jute_write_bytes(&rig->file.writer, zk_text("/a"));
    jute_write_int(&rig->file.writer, 1);
    jute_write_acl(&rig->file.writer, &(struct zk_acl){ZK_READ, {zk_text("ip"), zk_text("10.0.0.1")}});
    jute_write_int(&rig->file.writer, 1);
    log_end_txn(&rig->file);
    save(rig, "log", 6);
    assert_true(reads(rig));
    assert_true(!znode_at(rig, "/a")->lacks_acl && first_perms(rig, "/a") == ZK_READ);
}

static void logs_are_read_without_a_snapshot(void **arg)
{
    struct rig *rig = *arg;
    save_create(rig, ZXID(1, 2), "/a/b", 1);
    assert_true(refuses(rig, "the first logs are missing"));
    save_create(rig, ZXID(1, 1), "/a", 1);
    assert_true(reads(rig));
    assert_true(rig->tree.zxid == ZXID(1, 2) && znode_at(rig, "/a/b")->data.len == 4 && rig->files.warning == NULL);
    assert_int_equal(first_perms(rig, ""), ZK_ALL);
    rig->file.writer.len = 10;
    save(rig, "snapshot", ZXID(1, 3)); /* The server stopped while it wrote its first snapshot. */
    assert_true(reads(rig));
    assert_non_null(rig->files.warning);
}

static void logs_of_a_later_epoch_need_their_snapshot(void **arg)
{
    struct rig *rig = *arg;
    save_create(rig, ZXID(3, 1), "/a", 1);
    assert_true(reads(rig));
    assert_non_null(rig->files.warning);
    save_create(rig, ZXID(3, 2), "/older/b", 1);
    assert_true(refuses(rig, "0x300000002 depends on one that is missing"));
}

static void a_gap_between_zxids_is_refused(void **arg)
{
    struct rig *rig = *arg;
    save_snapshot(rig, ZXID(1, 5), 0, (struct zk_sample){.path = "/a", .acl = 1});
    save_create(rig, ZXID(1, 6), "/b", 2);
    save_create(rig, ZXID(1, 8), "/d", 4);
    assert_true(
        refuses(rig, "log.100000008: the logs have a gap: the transactions between 0x100000006 and 0x100000008"));
    save_create(rig, ZXID(1, 7), "/c", 3);
    assert_true(reads(rig));
    save_create(rig, ZXID(4, 2), "/f", 6);
    assert_true(refuses(rig, "between 0x100000008 and 0x400000002"));
    save_create(rig, ZXID(4, 1), "/e", 5);
    assert_true(reads(rig));
    assert_int_equal(znode_at(rig, "")->creations, 6);
}

static void a_gap_at_the_end_of_an_epoch_is_refused(void **arg)
{
    struct rig *rig = *arg;
    const struct zk_sample child = {.path = "/a", .acl = 1};
    save_create(rig, ZXID(2, 1), "/a/gone/c", 1);
    save_snapshot(rig, ZXID(1, 5), ZXID(2, 3), child); /* This snapshot may have missed a parent that was deleted. */
    assert_true(reads(rig));
    save_snapshot(rig, ZXID(1, 5), ZXID(1, 5), child);
    assert_true(refuses(rig, "gap"));
    save_create(rig, ZXID(2, 1), "/c", 3);
    assert_true(refuses(rig, "gap"));
    save_create(rig, ZXID(1, 6), "/b", 2);
    assert_true(reads(rig));
}

static void counters_wrap_around(void **arg)
{
    struct rig *rig = *arg;
    struct request request;
    save_snapshot(rig, 5, 5, (struct zk_sample){"/a", "", 1, 0, .version = -5, .creations = INT32_MAX, .aversion = -6});
    save_create(rig, 6, "/a/2147483647", INT32_MIN);
    assert_true(reads(rig));
    assert_null(zk_restore(znode_at(rig, "/a"), (struct where){ROOT_ID, {"a", 1}}, false, &request));
    assert_true((int32_t)request.restore.version == -5 && (int32_t)request.restore.aversion == -6);
    assert_true((int32_t)request.restore.cversion == -1 && request.restore.sequence == (uint64_t)INT32_MAX + 1);
    zk_restore_free(&request);
}

#define RIG_TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        RIG_TEST(the_log_supplies_an_acl_that_the_snapshot_lacks), RIG_TEST(logs_are_read_without_a_snapshot),
        RIG_TEST(logs_of_a_later_epoch_need_their_snapshot),       RIG_TEST(a_gap_between_zxids_is_refused),
        RIG_TEST(a_gap_at_the_end_of_an_epoch_is_refused),         RIG_TEST(counters_wrap_around),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
