/* scan.h - the finished state of a file, a directory or a tree, and how that state differs from the last one.
 *
 * The writer's host shows writes before their commit. A scan goes by the zxid of a file's last commit, and keeps the
 * earlier entry of a file that is still being written. So all hosts see the same changes. Symlinks are followed. */
#ifndef PACT_RECIPES_SCAN_H
#define PACT_RECIPES_SCAN_H

#include "fs/recipes/base/files.h"
#include "fs/recipes/follow/follow.h"
#include "proto/base/hash_table.h"

enum scan_extent {
    SCAN_COMMITS,   /* A file or a tree, which may be missing. Each commit is a change, except in a swap file. */
    SCAN_DIRECTORY, /* The visible files of a directory, with their content. */
    SCAN_TREE,
};

enum scan_change { SCAN_SAME, SCAN_TOUCHED, SCAN_CHANGED }; /* SCAN_TOUCHED: no name, content or permission differs. */

struct scan_state {
    struct stat status;
    uint64_t zxid;            /* The last commit of a znode's data or a directory's names. 0 outside a mount. */
    uint64_t version;         /* The number of commits of the content, if the content was read. */
    struct file_data content; /* `at` is NULL unless the content was read. */
};

struct scan_entry {
    char *path;
    struct scan_state state;
    const struct scan_entry *parent;
    UT_hash_handle hh;
};

struct scan {
    struct scan_entry *entries; /* The top comes first, and the entries of a directory are sorted. */
    enum scan_change change;
    const struct scan_entry *unlisted; /* A directory that this user may not list, or NULL. */
    bool has_writer;                   /* A file is still being written. */
};

/* Fills `scan` and sets the watches, within a look of `follow`. `follow` is NULL for a single scan. Returns 0 or an
 * errno. Call scan_clear in either case. */
int scan_take(struct scan *scan, const struct scan *last, const char *path, enum scan_extent extent,
              struct follow *follow);
void scan_clear(struct scan *scan);
/* Returns whether two states of a path are equal. A directory's names and times are not compared. */
bool scan_state_is_untouched(const struct scan_state *old, const struct scan_state *new);

#endif
