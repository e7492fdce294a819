/* version_table.h - the entries of the table of versions. Only the files of this folder include it. The caller of each
 * function holds the table's lock. */
#ifndef PACT_VERSION_TABLE_H
#define PACT_VERSION_TABLE_H

#include <uthash.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/versions/versions.h"
#include "replica/state/principal.h"

/* A NAME is the cached name of a znode that has no versions. */
enum entry_state { ENTRY_CACHED, ENTRY_NAME, ENTRY_LEAVING, ENTRY_OLD, ENTRY_STATES };

struct entry_list {
    struct version_entry *first; /* The oldest entry comes first. */
    uint64_t size;               /* The number of entries, or of bytes in a pool. */
};

struct version_entry {
    struct version_record *record;
    enum entry_state state;
    uint64_t ticket; /* For LEAVING, what expiry_add has returned for its name. */
    struct data *data;
    bool has_data; /* `data` is the content, which may be empty. The entry owns the reference. */
    struct xattrs xattrs;
    struct entry_list *pool; /* The pool in which the content counts, or NULL. */
    struct version_entry *prev, *next, *prev_in_pool, *next_in_pool, *prev_of_node, *next_of_node;
};

/* The entries of one znode, or of one file in .pact. */
struct version_node {
    uint64_t id;
    struct version_entry *entries;
    UT_hash_handle hh;
};

enum { KNOWN_PLACES = 64 };

struct versions {
    struct mount *mount;
    struct version_inodes inodes;
    struct version_store *store;
    struct expiry *expiry;
    struct mutex lock;
    struct version_entry **entries; /* Indexed like the records. */
    uint32_t *vacant;               /* The indexes of the free records below store.used. */
    size_t vacant_count;
    struct version_node *nodes;
    struct entry_list lists[ENTRY_STATES];
    struct entry_list old_content, large_content;
    bool is_started;
    /* These three belong to version_settle.c. */
    _Atomic size_t parked_syncs;
    _Atomic uint64_t overdue; /* The ticket of the last overdue name, or 0 if no name is overdue. */
    uint64_t delays_until_ms; /* From this time on, requests do not wait for overdue names. */
    /* The directories whose attributes have changed last, so that a new time need not count as a new mode. */
    struct directory_place places[KNOWN_PLACES];
};

/* Makes the entries for the records of the previous worker. */
void entries_restore(struct versions *versions);
/* Frees all entries, and leaves their records to the next worker. */
void entries_free(struct versions *versions);

/* Returns NULL if the table is full. A NAME gets the znode's id as its node id. */
struct version_entry *entry_add(struct versions *versions, enum entry_state state, const struct node_stat *stat,
                                const char *name);
void entry_remove(struct versions *versions, struct version_entry *entry);
/* Returns the entry of a version, or NULL. */
struct version_entry *entry_find(const struct versions *versions, fuse_ino_t ino);
/* Returns the first entry of a znode or of a file in .pact, or NULL. next_of_node leads to the others. */
struct version_entry *entries_of(const struct versions *versions, uint64_t id);

void entry_set_state(struct versions *versions, struct version_entry *entry, enum entry_state state);
/* Replaces the stat of a version that is not fixed. The stat may be another znode's. */
void entry_set_stat(struct versions *versions, struct version_entry *entry, const struct node_stat *stat);
/* Takes a reference to `data`. Other entries may lose their content. */
void entry_set_data(struct versions *versions, struct version_entry *entry, struct data *data);
/* Makes the entry's content the last in its pool to be dropped. */
void entry_use_data(struct versions *versions, struct version_entry *entry);

#endif
