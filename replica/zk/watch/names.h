/*
 * names.h - the tree of watched path components that watches.c uses. The functions are pure.
 *
 * A name exists as long as there is a watch on it or below it. The root always exists.
 */
#ifndef PACT_ZK_NAMES_H
#define PACT_ZK_NAMES_H

#include <stdbool.h>

#include "proto/base/limits.h"
#include "proto/request.h"
#include "replica/zk/watch/pool.h"

enum { NAME_ROOT = 1 };
/* Recursive watches have a list of their own, because it is checked for every event below the name. */
enum name_list { NAME_PLAIN, NAME_RECURSIVE, NAME_LISTS };

struct name {
    struct pool_head head;
    uint32_t hash;       /* the hash of the parent and the text */
    uint32_t parent;     /* 0 for the root */
    uint32_t child;      /* the first child */
    uint32_t next, prev; /* siblings */
    uint32_t watches[NAME_LISTS];
    uint32_t recursive_within; /* the number of NAME_RECURSIVE watches on this name and below it */
    char *text;
};

/* The memory of a name besides its text: the record, a bucket and the allocator's overhead. */
enum { NAME_BYTES = sizeof(struct name) + 32 };

struct names {
    struct pool pool;
    uint64_t bytes;  /* the memory of all names but the root */
    bool is_listing; /* During a listing, name_release keeps names that have no watch. */
};

void names_init(struct names *names);
void names_free(struct names *names);

struct name *name_at(const struct names *names, uint32_t number);
bool name_is_watched(const struct name *name);

/* Moves the first component of an absolute path to *text. Returns false if there is none. */
bool name_take(struct bytes *path, struct bytes *text);

/* These two return the number of a child of `parent`, or of a whole path, or 0 if the name does not exist. */
uint32_t name_child(const struct names *names, uint32_t parent, struct bytes text);
uint32_t name_find(const struct names *names, struct bytes path);
/* Works like name_find, but creates missing names. */
uint32_t name_need(struct names *names, struct bytes path);
/* Removes a name and its ancestors if they are no longer needed. Call it when a name may have lost its last watch. */
void name_release(struct names *names, uint32_t number);

/*
 * Lists the watched names below a path, parents first, without the path itself. During a listing, watches may be
 * removed but not added. Only one listing may exist at a time, and it must be read to its end.
 */
struct listing {
    struct names *names;
    uint32_t top, at; /* `at` is 0 after the end. */
    size_t len;
    char path[LIMIT_CLIENT_PATH_BYTES + 1]; /* of `at` */
};
void listing_begin(struct listing *listing, struct names *names, struct bytes path);
bool listing_next(struct listing *listing, struct bytes *path); /* *path is borrowed until the next call */

#endif
