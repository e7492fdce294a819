/* inode_internal.h - the table of inodes. Only inode*.c include it. */
#ifndef PACT_INODE_INTERNAL_H
#define PACT_INODE_INTERNAL_H

#include <pthread.h>
#include <uthash.h>

#include "fs/mount/cache/inode.h"
#include "fs/mount/view/xattrs.h"

/* A znode as this mount has shown it last. */
struct last_state {
    struct node_stat stat; /* id 0: nothing is known */
    struct xattrs xattrs;
    struct data *data; /* owned */
    bool has_data;     /* `data` is the content, which may be empty */
    bool removed;      /* the inode is in the list of removed files whose content is kept */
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
    uint64_t lookups;    /* what the kernel owes in FORGETs */
    bool seen;           /* by others than ghosts */
    bool inherited;      /* a worker before had it looked up: the kernel owes more than `lookups` */
    uint64_t doubted_ms; /* since when it is not known whether the kernel has it; 0: it has */
    bool paged, attr_cached, attr_late;
    bool content_void;     /* of what is cached, the kernel has voided size and times by itself */
    uint64_t named;        /* the value of inodes.names when its name was cached; 0: it was not */
    uint64_t barred_ms[2]; /* by enum inode_bar */
    struct staleness staleness;
    mode_t mode; /* this and the next two as last replied; 0: nothing was replied yet */
    uid_t uid;
    gid_t gid;
    struct last_state last;
    uint64_t found_in;      /* the directory of the last lookup that found it; 0: there was none */
    char *found_as;         /* the name of that lookup; owned */
    struct finder *finders; /* owned */
    uint64_t named_id;      /* what it is since it has a name, if it was opened without; 0: it has none */
    UT_hash_handle hh;
};

struct inodes {
    pthread_mutex_t lock;
    struct handover *handover;
    bool inherits; /* from a worker before */
    struct inode *table;
    uint64_t names; /* raised when all names are forgotten */
    size_t doubts;  /* how many are doubted */
    uint64_t *forgotten;
    size_t forgotten_count, forgotten_capacity;
    struct inode *removed;  /* list of the removed files whose content is kept, oldest first */
    uint64_t removed_bytes; /* of that content */
};

/* The caller of each function below holds the lock. inode_find returns NULL if the kernel does not know the inode. */
struct inode *inode_find(struct inodes *inodes, uint64_t id);
void inode_free_last(struct inodes *inodes, struct inode *inode);
void inode_free_path(struct inode *inode);

#endif
