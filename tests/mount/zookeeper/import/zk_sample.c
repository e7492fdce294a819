/* zk_sample DIRECTORY - writes the files of a stopped ZooKeeper: a snapshot, and a log of later transactions. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/support/zk_writer.h"

static void save(const char *directory, const char *name, const struct zk_writer *file)
{
    char path[4096];
    const int len = snprintf(path, sizeof path, "%s/%s", directory, name);
    FILE *to = len < 0 || (size_t)len >= sizeof path ? NULL : fopen(path, "wb");
    if (to == NULL || fwrite(file->room, 1, file->writer.len, to) != file->writer.len || fclose(to) != 0) {
        perror(path);
        exit(1);
    }
}

int main(int argc, char **argv)
{
    static struct zk_writer file;
    if (argc != 2) {
        fputs("usage: zk_sample DIRECTORY\n", stderr);
        return 2;
    }
    snapshot_begin_file(&file);
    snapshot_znode(&file, &(struct zk_sample){.path = "", .data = "", .acl = -1, .creations = 4});
    snapshot_znode(&file, &(struct zk_sample){.path = "/zookeeper", .data = "", .acl = -1});
    snapshot_znode(&file, &(struct zk_sample){.path = "/config", .data = "old", .acl = 1, .version = 6});
    snapshot_znode(&file, &(struct zk_sample){.path = "/queue", .data = "", .acl = 1, .creations = 12});
    snapshot_znode(&file, &(struct zk_sample){.path = "/queue/job-0000000011", .data = "work", .acl = 1});
    snapshot_znode(&file, &(struct zk_sample){.path = "/secret", .data = "hidden", .acl = 2, .aversion = 3});
    snapshot_znode(&file, &(struct zk_sample){.path = "/member", .data = "", .acl = 1, .owner = 0x77});
    snapshot_end_file(&file);
    save(argv[1], "snapshot.500000007", &file);
    log_begin_file(&file);
    log_begin_txn(&file, ZK_OP_SET_DATA, 0x500000008, 0x77);
    jute_write_bytes(&file.writer, zk_text("/config"));
    jute_write_bytes(&file.writer, zk_text("new"));
    jute_write_int(&file.writer, 7);
    log_end_txn(&file);
    save(argv[1], "log.500000001", &file);
    return 0;
}
