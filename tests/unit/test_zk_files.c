/* `pactctl import` reads a ZooKeeper's files: a snapshot, what the log has after it, and both when they are damaged. */
#include "fs/pactctl/zookeeper/zk_files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <zlib.h>

#include "fs/pactctl/zookeeper/zk_restore.h"
#include "replica/state/state.h"
#include "tests/support/zk_writer.h"

static char directory[] = "/tmp/pact-zk-XXXXXX";

static void save(const char *name, const struct zk_writer *file, size_t len)
{
    char path[64];
    assert_in_range(snprintf(path, sizeof path, "%s/%s", directory, name), 1, sizeof path - 1);
    FILE *to = fopen(path, "wb");
    assert_non_null(to);
    assert_int_equal(fwrite(file->room, 1, len, to), len);
    assert_int_equal(fclose(to), 0);
}

static void drop(const char *name)
{
    char path[64];
    snprintf(path, sizeof path, "%s/%s", directory, name);
    assert_int_equal(unlink(path), 0);
}

/* Returns a line for each znode: path, data, version, creations, aversion, ACL entries and owner. After a failure it
 * returns the error instead. */
static const char *read_all(void)
{
    static char told[4096];
    struct zk_tree tree = {0};
    struct zk_files files = {0};
    struct zk_znode *znode = NULL;
    char text[512];
    size_t len = 0;
    if (!zk_files_read(directory, NULL, &files, &tree, text, sizeof text))
        len = (size_t)snprintf(told, sizeof told, "%s", text + strlen(directory));
    else
        while ((znode = zk_tree_next(&tree, znode)) != NULL)
            len += (size_t)snprintf(told + len, sizeof told - len, "%s %.*s%s v%d c%d a%d acl%d o%llx\n",
                                    znode->path_len == 0 ? "/" : znode->path, znode->data.len < 0 ? 0 : znode->data.len,
                                    znode->data.len < 0 ? "" : (const char *)znode->data.at,
                                    znode->data.len < 0 ? "null" : "", znode->version, znode->creations,
                                    znode->aversion, znode->acl.count, (unsigned long long)znode->owner);
    assert_in_range(len, 1, sizeof told - 1);
    zk_tree_free(&tree);
    zk_files_free(&files);
    return told;
}

static void write_snapshot(struct zk_writer *file)
{
    snapshot_begin_file(file);
    snapshot_znode(file, &(struct zk_sample){.path = "", .data = "", .acl = -1, .creations = 2});
    snapshot_znode(file, &(struct zk_sample){.path = "/a", .data = "one", .acl = 1, .version = 4, .creations = 1});
    snapshot_znode(file, &(struct zk_sample){.path = "/a/e", .data = NULL, .acl = 2, .owner = 0x77, .aversion = 6});
    snapshot_end_file(file);
}

#define SNAPSHOT "/  v0 c2 a0 acl1 o0\n/a one v4 c1 a0 acl1 o0\n/a/e null v0 c0 a6 acl1 o77\n"

static void write_log(struct zk_writer *file, int64_t zxid)
{
    log_begin_file(file);
    log_begin_txn(file, ZK_OP_CREATE, zxid, 0x88);
    log_create(file, "/b", "two", false, 3);
    log_end_txn(file);
}

static void the_log_goes_on_from_the_snapshot(void **state)
{
    (void)state;
    struct zk_writer file;
    write_snapshot(&file);
    save("snapshot.100000005", &file, file.writer.len);
    write_log(&file, 0x100000005); /* the snapshot has it */
    log_begin_txn(&file, ZK_OP_CREATE, 0x100000006, 0x88);
    log_create(&file, "/c", NULL, false, 3);
    log_end_txn(&file);
    log_begin_txn(&file, ZK_OP_SET_DATA, 0x100000007, 0x88);
    jute_write_bytes(&file.writer, zk_text("/a"));
    jute_write_bytes(&file.writer, zk_text("new"));
    jute_write_int(&file.writer, 5);
    log_end_txn(&file);
    log_begin_txn(&file, ZK_OP_CLOSE_SESSION, 0x100000008, 0x77);
    log_end_txn(&file);
    memset(file.room + file.writer.len, 0, 100); /* ZooKeeper pads its logs with zeros. */
    save("log.100000001", &file, file.writer.len + 100);
    assert_string_equal(read_all(), "/  v0 c3 a0 acl1 o0\n/a new v5 c1 a0 acl1 o0\n/c null v0 c0 a0 acl1 o0\n");
    drop("log.100000001");
    drop("snapshot.100000005");
}

/* ZooKeeper writes a snapshot while the tree changes, so the log may repeat changes that the snapshot has. */
static void what_the_snapshot_has_already_is_not_done_twice(void **state)
{
    (void)state;
    struct zk_writer file;
    write_snapshot(&file);
    save("snapshot.1", &file, file.writer.len);
    log_begin_file(&file);
    log_begin_txn(&file, ZK_OP_CREATE, 2, 0x88);
    log_create(&file, "/a", "first", false, 2);
    log_end_txn(&file);
    log_begin_txn(&file, ZK_OP_DELETE, 3, 0x88);
    jute_write_bytes(&file.writer, zk_text("/gone"));
    log_end_txn(&file);
    save("log.2", &file, file.writer.len);
    assert_string_equal(read_all(), SNAPSHOT);
    drop("log.2");
    drop("snapshot.1");
}

static void add_to_multi(struct jute_writer *writer, int32_t type, const char *path)
{
    jute_write_int(writer, type);
    const size_t part = jute_begin_frame(writer);
    if (type == ZK_OP_ERROR)
        jute_write_int(writer, ZK_NONODE);
    else
        jute_write_bytes(writer, zk_text(path));
    jute_end_frame(writer, part);
}

static void a_multi_is_done_whole_or_not_at_all(void **state)
{
    (void)state;
    struct zk_writer file;
    write_snapshot(&file);
    save("snapshot.1", &file, file.writer.len);
    log_begin_file(&file);
    log_begin_txn(&file, ZK_OP_MULTI, 2, 0x88);
    jute_write_int(&file.writer, 2);
    add_to_multi(&file.writer, ZK_OP_DELETE, "/a");
    add_to_multi(&file.writer, ZK_OP_ERROR, NULL);
    log_end_txn(&file);
    save("log.2", &file, file.writer.len);
    assert_string_equal(read_all(), SNAPSHOT);
    log_begin_txn(&file, ZK_OP_MULTI, 3, 0x88);
    jute_write_int(&file.writer, 2);
    add_to_multi(&file.writer, ZK_OP_DELETE, "/a/e");
    add_to_multi(&file.writer, ZK_OP_DELETE, "/a");
    log_end_txn(&file);
    save("log.2", &file, file.writer.len);
    assert_string_equal(read_all(), "/  v0 c2 a0 acl1 o0\n");
    drop("log.2");
    drop("snapshot.1");
}

/* Each byte of both files is damaged in turn. The result is either an error or the original tree. */
static void damage_is_seen(void **state)
{
    (void)state;
    struct zk_writer file;
    write_log(&file, 2);
    save("log.2", &file, file.writer.len);
    write_snapshot(&file);
    save("snapshot.1", &file, file.writer.len);
    assert_non_null(strstr(read_all(), "\n/b two "));
    const size_t len = file.writer.len - 5; /* The '/' after the checksum carries no information. */
    for (size_t i = 16; i < len; i++) {
        file.room[i] ^= 0x41;
        save("snapshot.1", &file, file.writer.len);
        assert_memory_equal(read_all(), "/snapshot.1: ", 13);
        file.room[i] ^= 0x41;
    }
    save("snapshot.1", &file, file.writer.len);
    write_log(&file, 2);
    for (size_t i = 28; i < file.writer.len - 1; i++) {
        file.room[i] ^= 0x41;
        save("log.2", &file, file.writer.len);
        assert_string_equal(read_all(), "/log.2: a transaction's checksum does not match");
        file.room[i] ^= 0x41;
    }
    save("log.2", &file, file.writer.len - 1); /* its last record was being written */
    assert_string_equal(read_all(), SNAPSHOT);
    drop("log.2");
    drop("snapshot.1");
}

static void the_newest_whole_snapshot_is_taken(void **state)
{
    (void)state;
    struct zk_writer file;
    write_log(&file, 2);
    save("log.2", &file, file.writer.len);
    write_snapshot(&file);
    save("snapshot.1", &file, file.writer.len);
    save("snapshot.2", &file, file.writer.len / 2);
    assert_non_null(strstr(read_all(), "\n/b two "));
    save("snapshot.2", &file, file.writer.len);
    assert_string_equal(read_all(), SNAPSHOT); /* the log has nothing after it */
    drop("snapshot.1");
    drop("snapshot.2");
    assert_non_null(strstr(read_all(), "no snapshot.*"));
    save("snapshot.1", &file, file.writer.len);
    drop("log.2");
    assert_non_null(strstr(read_all(), "no log.* in this directory"));
    write_log(&file, 9);
    save("log.9", &file, file.writer.len);
    assert_non_null(strstr(read_all(), "/log.9: "));
    drop("log.9");
    drop("snapshot.1");
}

/* --- packed snapshots --- */

static void packed_snapshots_are_read(void **state)
{
    (void)state;
    struct zk_writer file;
    char path[64];
    write_log(&file, 1);
    save("log.1", &file, file.writer.len);
    write_snapshot(&file);
    snprintf(path, sizeof path, "%s/snapshot.1.gz", directory);
    gzFile packed = gzopen(path, "wb");
    assert_int_equal(gzwrite(packed, file.room, (unsigned)file.writer.len), file.writer.len);
    assert_int_equal(gzclose(packed), Z_OK);
    assert_string_equal(read_all(), SNAPSHOT);
    drop("snapshot.1.gz");

    /* Java's frame, with one block that is a literal. */
    static struct zk_writer snappy;
    const uint32_t len = (uint32_t)file.writer.len;
    const uint8_t head[] = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1};
    const uint8_t block[] = {(uint8_t)(len | 0x80), (uint8_t)(len >> 7), 61 << 2, (uint8_t)(len - 1),
                             (uint8_t)((len - 1) >> 8)};
    memcpy(snappy.room, head, sizeof head);
    snappy.writer = (struct jute_writer){snappy.room, sizeof snappy.room, sizeof head};
    jute_write_int(&snappy.writer, (int32_t)(sizeof block + len));
    memcpy(snappy.room + snappy.writer.len, block, sizeof block);
    memcpy(snappy.room + snappy.writer.len + sizeof block, file.room, len);
    assert_in_range(len, 128, 16383); /* its size has two bytes */
    save("snapshot.1.snappy", &snappy, snappy.writer.len + sizeof block + len);
    assert_string_equal(read_all(), SNAPSHOT);
    drop("log.1");
    save("snapshot.1.snappy", &snappy, snappy.writer.len + sizeof block + len - 1);
    assert_non_null(strstr(read_all(), "damaged"));
    drop("snapshot.1.snappy");
}

static void expect_unpacked(const char *packed, size_t len, const char *expected)
{
    struct zk_file file;
    const char *wrong = snappy_unpack((const uint8_t *)packed, len, &file);
    if (expected == NULL) {
        assert_non_null(wrong);
    } else {
        assert_null(wrong);
        assert_int_equal(file.len, strlen(expected));
        assert_memory_equal(file.at, expected, file.len);
    }
    zk_file_free(&file);
}

static void snappy_repeats_what_was_there(void **state)
{
    (void)state;
    expect_unpacked("\0", 1, "");
    expect_unpacked("\x0a\x04xy\x1e\x02\0", 7, "xyxyxyxyxy");     /* a copy of eight bytes, two back, in three bytes */
    expect_unpacked("\x0a\x04xy\x11\x02", 6, "xyxyxyxyxy");       /* the same in two */
    expect_unpacked("\x0a\x04xy\x1f\x02\0\0\0", 9, "xyxyxyxyxy"); /* and in five */
    expect_unpacked("\x0a\x04xy\x1e\x03\0", 7, NULL);             /* from before the beginning */
    expect_unpacked("\x09\x04xy\x1e\x02\0", 7, NULL);             /* more than the announced length */
    expect_unpacked("\x0b\x04xy\x1e\x02\0", 7, NULL);             /* less */
    expect_unpacked("\xff\xff\xff\xff\x0f\0x", 7, NULL);          /* 4 GiB are announced, but no data follows. */
    expect_unpacked("\x0a\x04x", 3, NULL);
}

/* --- what is sent --- */

static void znodes_are_restored_as_they_were(void **state)
{
    (void)state;
    struct zk_writer file;
    struct zk_tree tree = {0};
    write_snapshot(&file);
    assert_null(zk_snapshot_read(&(struct zk_file){file.room, file.writer.len}, &tree));
    struct zk_znode *znode = zk_tree_find(&tree, zk_text("/a"));
    struct request request;
    assert_null(zk_restore(znode, (struct where){ROOT_ID, {"a", 1}}, false, &request));
    const struct op_restore *op = &request.restore;
    assert_int_equal(op->version, 4);
    assert_int_equal(op->cversion, 1); /* one creation, no deletion */
    assert_int_equal(op->sequence, 1);
    assert_int_equal(op->btime_ns, 1000 * 1000000ll);
    assert_int_equal(op->data_mtime_ns, 2000 * 1000000ll);
    assert_int_equal(op->create.mode, 0755);
    assert_memory_equal(op->create.acl.at, "\x1fworld:anyone", 14);
    zk_restore_free(&request);
    assert_false(zk_is_left_out(znode));
    znode = zk_tree_find(&tree, zk_text("/a/e"));
    assert_true(zk_is_left_out(znode));
    zk_tree_own(&tree, znode, ZK_OWNER_TTL | 1500);
    assert_false(zk_is_left_out(znode));
    assert_null(zk_restore(znode, (struct where){ROOT_ID, {"a/e", 3}}, false, &request));
    assert_int_equal(op->create.lifetime.ttl_ms, 1500);
    assert_true(op->create.no_data);
    assert_int_equal(op->create.mode, 0750); /* not everybody's */
    zk_restore_free(&request);
    assert_non_null(zk_restore(znode, (struct where){ROOT_ID, {"a//e", 4}}, false, &request));
    znode->ctime_ms = INT64_MIN; /* damaged, or made by hand */
    znode->mtime_ms = INT64_MAX;
    assert_null(zk_restore(znode, (struct where){ROOT_ID, {"a/e", 3}}, false, &request));
    assert_true(op->btime_ns < 0 && op->data_mtime_ns > 0);
    zk_restore_free(&request);
    zk_tree_free(&tree);
}

static int make_directory(void **state)
{
    (void)state;
    return mkdtemp(directory) == NULL;
}

static int remove_directory(void **state)
{
    (void)state;
    return rmdir(directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_log_goes_on_from_the_snapshot),
        cmocka_unit_test(what_the_snapshot_has_already_is_not_done_twice),
        cmocka_unit_test(a_multi_is_done_whole_or_not_at_all),
        cmocka_unit_test(damage_is_seen),
        cmocka_unit_test(the_newest_whole_snapshot_is_taken),
        cmocka_unit_test(packed_snapshots_are_read),
        cmocka_unit_test(snappy_repeats_what_was_there),
        cmocka_unit_test(znodes_are_restored_as_they_were),
    };
    return cmocka_run_group_tests(tests, make_directory, remove_directory);
}
