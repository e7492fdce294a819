/* inode_internal.h - the table of inodes. Only inode*.c include it. */
#ifndef PACT_INODE_INTERNAL_H
#define PACT_INODE_INTERNAL_H

#include <uthash.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/base/xattrs.h"
#include "fs/mount/cache/inode.h"

/* The last state that this mount has shown for a znode. */
struct last_state {
    struct node_stat stat; /* Its id is 0 if no state is known. */
    struct xattrs xattrs;
    struct data *data; /* The inode owns this reference. */
    bool has_data;     /* `data` is the content, which may be empty */
    bool removed;      /* the inode is in the list of removed files whose content is kept */
    int untold_loss;   /* Why a write to the removed file was lost, until an fsync reports that. Otherwise ERR_OK. */
    struct inode *prev, *next;
};

/* A thread that has reached the inode by a path that was current (inode_path.h). */
struct finder {
    pid_t tid;
    uint64_t until_ms;
    struct finder *next;
};

struct inode {
    uint64_t id;
    uint64_t lookups;    /* The lookup count, which FORGET requests decrease. */
    bool seen;           /* A process other than a ghost has looked it up. */
    bool inherited;      /* It was looked up under a previous worker, so the kernel's count is higher than `lookups`. */
    uint64_t doubted_ms; /* Since when it is unknown whether the kernel still has the inode, or 0 if it is known. */
    bool paged, attr_cached, attr_late;
    bool content_void;              /* The kernel has invalidated the cached size and times itself. */
    bool name_cached;               /* The kernel may have cached its name. */
    uint64_t barred_ms[INODE_BARS]; /* Indexed by enum inode_bar. */
    struct staleness staleness;
    mode_t mode; /* The mode, owner and group of the last reply. `mode` is 0 before the first. */
    uid_t uid;
    gid_t gid;
    uint32_t leaving_names; /* How many names ghosts are removing just now, while the file keeps another. */
    struct last_state last;
    uint64_t found_in;      /* The directory of the last lookup that found it, or 0. */
    char *found_as;         /* The name of that lookup, which the inode owns. */
    uint64_t moved_zxid;    /* Its change_zxid when a lookup last found that another host had moved it, or 0. */
    uint64_t vacated_zxid;  /* When it last lost a name after a lookup had found it, or 0. */
    uint64_t vacated_ms;    /* The same moment by CLOCK_MONOTONIC. */
    uint64_t locked_zxid;   /* No rename into this directory holds a name that was lost up to this zxid. */
    uint64_t alias_lookups; /* The part of `lookups` that got the alias (ops/alias.h). */
    uint8_t moves;          /* How often vacated_zxid was set. The count wraps around. */
    bool is_aliased;        /* The last lookup by `aliased_by` got an alias. */
    pid_t aliased_by;       /* 0 stands for all threads outside the mount's pid namespace. */
    struct finder *finders; /* The inode owns this list. */
    struct dentry *dentry;  /* The inode owns this record (inode_dentry.h). NULL if there is none. */
    /* A file that was opened without a name and then linked has two records (inode_nodeid.h). Each names the other. The
     * znode's record counts all lookups, and both records end together. */
    uint64_t named_id;           /* In the unnamed file's record, the znode. Otherwise 0. */
    fuse_ino_t nodeid;           /* In the znode's record, the unnamed file. Otherwise 0. */
    struct handover_named *left; /* In the znode's record, the slot that tells the next worker, or NULL. */
    UT_hash_handle hh;
};

struct inodes {
    struct mutex lock;
    struct handover *handover;
    bool inherits; /* This worker has taken over from a previous one. */
    struct inode *table;
    size_t doubts; /* How many inodes have doubted_ms set. */
    uint64_t *forgotten;
    size_t forgotten_count, forgotten_capacity;
    struct inode *removed;  /* list of the removed files whose content is kept, oldest first */
    uint64_t removed_bytes; /* The total size of that content. */
    uint32_t *free_named;   /* The unused slots of handover->named below its count. */
    size_t free_named_count, free_named_capacity;
};

/* The caller of each function below holds the lock. inode_find returns NULL if the kernel does not know the inode. */
struct inode *inode_find(struct inodes *inodes, uint64_t id);
struct inode *inode_find_or_add(struct inodes *inodes, uint64_t id);
struct inode *inode_count_up(struct inodes *inodes, uint64_t id, uint64_t by);
void inode_pair(struct inode *unnamed, struct inode *znode, struct handover_named *left);
void inode_free_last(struct inodes *inodes, struct inode *inode);
void inode_free_path(struct inode *inode);
void inode_free_dentry(struct inode *inode);

#endif
