/* Reads any bytes as a ZooKeeper file for `pactctl import`. The first byte chooses the kind of file. The checksums are
 * corrected first, so that the damage reaches the parser. An accepted tree must be safe to walk, to turn into requests
 * and to free. */
#include "fs/pactctl/zookeeper/zk_files.h"

#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "fs/pactctl/zookeeper/zk_restore.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void put_sum(uint8_t *to, const uint8_t *at, size_t len)
{
    struct jute_writer writer = {to, 8, 0};
    jute_write_long(&writer, (int64_t)adler32_z(1, at, len));
}

/* Each record of a log begins with its checksum. */
static void mend_log(struct zk_file *file)
{
    struct jute_reader reader = {file->at, file->len, false};
    for (jute_read_long(&reader), jute_read_long(&reader); !reader.bad;) {
        uint8_t *sum = (uint8_t *)(uintptr_t)reader.at;
        jute_read_long(&reader);
        const struct jute_bytes record = jute_read_bytes(&reader);
        jute_read_flag(&reader);
        if (!reader.bad && record.len > 0)
            put_sum(sum, record.at, (size_t)record.len);
    }
}

/* A snapshot ends with its checksum and a path. */
static void mend_snapshot(struct zk_file *file)
{
    if (file->len > 13)
        put_sum(file->at + file->len - 13, file->at, file->len - 13);
}

static void walk(const struct zk_tree *tree)
{
    struct zk_znode *znode = NULL;
    while ((znode = zk_tree_next(tree, znode)) != NULL) {
        struct request request;
        const struct where at = {ROOT_ID,
                                 {znode->path + (znode->path_len > 0), znode->path_len - (znode->path_len > 0)}};
        if (!zk_is_left_out(znode) && zk_restore(znode, at, true, &request) == NULL)
            zk_restore_free(&request);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct zk_tree tree = {0};
    if (size == 0)
        return 0;
    struct zk_file file = {malloc(size), size - 1};
    memcpy(file.at, data + 1, size - 1);
    if (data[0] % 3 == 0) {
        struct zk_file unpacked;
        snappy_unpack(file.at, file.len, &unpacked);
        zk_file_free(&unpacked);
    } else if (data[0] % 3 == 1) {
        mend_snapshot(&file);
        zk_snapshot_read(&file, &tree);
    } else {
        zk_tree_add(&tree, (struct jute_bytes){"", 0});
        mend_log(&file);
        zk_log_read(&file, &tree);
    }
    walk(&tree);
    zk_tree_free(&tree);
    zk_file_free(&file);
    return 0;
}
