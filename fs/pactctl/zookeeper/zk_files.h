/* zk_files.h - reads the znodes of a stopped ZooKeeper from its files: the newest complete snapshot, then the later
 * transactions of the log. */
#ifndef PACT_ZK_FILES_H
#define PACT_ZK_FILES_H

#include "fs/pactctl/zookeeper/zk_tree.h"
#include "fs/pactctl/zookeeper/zk_unpack.h"

/* The file contents that the tree points into. Zero-initialise it. */
struct zk_files {
    struct zk_file *list;
    size_t count;
    const char *warning; /* A static text if transactions may be missing although the files were read, or NULL. */
    bool lacks_logs;     /* The warning is only that the directory of the logs has no log. */
};

/* Reads a data directory or its "version-2", or a single snapshot if `path` is a file. On failure, returns false with a
 * message in `text`. The caller frees `files` and `tree` in either case.
 * The logs are read from `log_path`, unless that is NULL. That directory may have no log. */
bool zk_files_read(const char *path, const char *log_path, struct zk_files *files, struct zk_tree *tree, char *text,
                   size_t text_len);
void zk_files_free(struct zk_files *files);

/* Reads one snapshot. Returns NULL or an error message. */
const char *zk_snapshot_read(const struct zk_file *file, struct zk_tree *tree);
/* Applies a log's transactions after tree->zxid. Returns NULL or an error message. An unfinished record at the log's
 * end is ignored, but a damaged record is an error. So is a gap, which also sets tree->after_gap. */
const char *zk_log_read(const struct zk_file *file, struct zk_tree *tree);

#endif
