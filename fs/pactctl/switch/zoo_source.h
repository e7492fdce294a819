/* zoo_source.h - reads the state of this host's ZooKeeper, and finds what is wrong with that state. */
#ifndef PACT_SWITCH_ZOO_SOURCE_H
#define PACT_SWITCH_ZOO_SOURCE_H

#include "fs/pactctl/switch/switch.h"
#include "fs/pactctl/zookeeper/zk_files.h"

/* Zero-initialise it. */
struct zoo_source {
    struct zk_files files;
    struct zk_tree tree;
    struct epochs epochs; /* at least the epoch of the tree's zxid */
};

/* Returns EXIT_DONE, or prints a message and returns EXIT_FAILED. Call zoo_source_free in either case. */
int zoo_source_read(const struct switch_run *run, struct zoo_source *source);
/* Adds the findings about the files and about each znode. `given_zxid` is the zxid that to-zookeeper has written here,
 * or 0. `file_limit` is the most bytes of a znode's data. */
void zoo_source_check(struct switch_run *run, const struct zoo_source *source, uint64_t given_zxid,
                      uint64_t file_limit);
void zoo_source_free(struct zoo_source *source);

#endif
