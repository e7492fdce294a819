/* names.h - the tree of watched names, below watches.c. Pure.
 *
 * A name is there as long as something is watched at it or below it; the root always. */
#ifndef PACT_ZK_NAMES_H
#define PACT_ZK_NAMES_H

#include <stdbool.h>

#include "proto/limits.h"
#include "proto/request.h"
#include "replica/zk/pool.h"

enum { NAME_ROOT = 1 };
/* Recursive watches are apart: they are asked for each znode below. */
enum name_list { NAME_PLAIN, NAME_RECURSIVE, NAME_LISTS };

struct name {
    struct pool_head head;
    uint32_t hash;       /* of parent and text */
    uint32_t parent;     /* 0: the root */
    uint32_t child;      /* the first */
    uint32_t next, prev; /* below the same parent */
    uint32_t watches[NAME_LISTS];
    uint32_t recursive_within; /* watches of NAME_RECURSIVE, here and below */
    char *text;
};

struct names {
    struct pool pool;
    bool is_listing; /* a listing is under way: names stay, even without a watch */
};

void names_init(struct names *names);
void names_free(struct names *names);

struct name *name_at(const struct names *names, uint32_t number);
bool name_is_watched(const struct name *name);

/* Takes the first component off an absolute path; false: there is none. */
bool name_take(struct bytes *path, struct bytes *text);

/* The name of a component below `parent`, or of a path; 0: it is not there. */
uint32_t name_child(const struct names *names, uint32_t parent, struct bytes text);
uint32_t name_find(const struct names *names, struct bytes path);
/* The same, made if need be; 0: there are too many (LIMIT_WATCHED_NAMES). */
uint32_t name_need(struct names *names, struct bytes path);
/* To be called when a name may have lost its last watch: removes it, and those above it, if nothing needs them. */
void name_release(struct names *names, uint32_t number);

/* Lists the watched names below a path, not the path's own, each before those below it. Meanwhile watches may be taken
 * away, but none added. There is one listing at a time, and it must be read to its end. */
struct listing {
    struct names *names;
    uint32_t top, at; /* `at` 0: it has ended */
    size_t len;
    char path[LIMIT_PATH_BYTES + LIMIT_NAME_BYTES + 2]; /* of `at` */
};
void listing_begin(struct listing *listing, struct names *names, struct bytes path);
bool listing_next(struct listing *listing, struct bytes *path); /* *path is borrowed until the next call */

#endif
