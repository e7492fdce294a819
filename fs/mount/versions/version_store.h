/* version_store.h - the records of the versions and names that the kernel has (versions.h). They are in memory that the
 * supervisor keeps, so the next worker can answer for them. Content is not stored here. */
#ifndef PACT_VERSION_STORE_H
#define PACT_VERSION_STORE_H

#include "fs/mount/base/mount.h"

/* The node id of a version has the fourth bit from the top set. This id has that bit too, but belongs to the directory
 * in which ghosts find versions. */
#define VERSIONS_DIRECTORY      (1ull << 60)
#define VERSIONS_DIRECTORY_NAME "versions"

struct version_record {
    /* The node id, or 0 in a free record. A record for a name alone has the znode's id. It is written last. */
    _Atomic uint64_t ino;
    uint64_t lookups;      /* The kernel's lookup count of a version. */
    struct node_stat stat; /* Its id is the znode's, or the inode of a file in .pact. Its parent has the name. */
    char name[LIMIT_NAME_BYTES + 1];
    bool is_old;   /* The kernel no longer has it under that name. */
    bool is_fixed; /* `stat` never changes again. */
};

struct version_store {
    _Atomic uint64_t serial; /* How many node ids have been made. */
    _Atomic uint32_t used;   /* No record from this index on was ever used. */
    struct version_record records[LIMIT_VERSIONS];
};

/* Returns whether a node id is a version's, or VERSIONS_DIRECTORY. */
bool version_is(fuse_ino_t ino);
/* Returns a node id for the record at this index. No worker has used that id before. */
fuse_ino_t version_new_ino(struct version_store *store, uint32_t index);
uint32_t version_index(fuse_ino_t ino);

#endif
