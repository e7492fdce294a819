/* spill.h - records of znodes in a scratch file, found by id, by name and by directory.
 *
 * Records are only appended. Each record is in three hash chains, whose links are in the file, so the memory is the
 * same for any number of records. The file is read by the process that wrote it, so the layout is that of the host. */
#ifndef PACT_SPILL_H
#define PACT_SPILL_H

#include "proto/request.h"

/* The file, which the caller provides. Each function returns ERR_OK or an error, which ends all further use. */
struct scratch {
    void *self;
    int (*read)(void *self, uint64_t offset, void *to, size_t len);
    /* Appends at the end of the file, or overwrites a part of one earlier write. */
    int (*write)(void *self, uint64_t offset, const void *from, size_t len);
};

enum spill_index { SPILL_BY_ID, SPILL_BY_NAME, SPILL_BY_PARENT, SPILL_INDEXES };

/* Totals over the subtree of a node. A snapshot record does not contain them. */
struct spill_sums {
    uint64_t bytes, nodes; /* as tree_weight */
    uint32_t children, subdirs, unborn_children;
};

/* The beginning of a record. */
struct spill_head {
    uint64_t keys[SPILL_INDEXES]; /* the id, tree_hash_below, and the parent's id */
    struct spill_sums sums;
    uint32_t next[SPILL_INDEXES]; /* Only spill.c sets `next`, `place` and `len`. */
    uint32_t place, len;
    bool taken; /* The record is out of date and is not found any more. */
    bool is_directory, is_unborn, has_children, has_content;
};

struct spill;

struct spill *spill_new(const struct scratch *scratch); /* `scratch` is borrowed until spill_free */
void spill_free(struct spill *spill);                   /* NULL is allowed */
/* Returns ERR_OK or the first error of the file. After an error nothing is written or found. */
int spill_error(const struct spill *spill);

void spill_add(struct spill *spill, const struct spill_head *head, struct bytes body);
/* These two find the records with a key, the newest first. They return false at the end. */
bool spill_first(struct spill *spill, enum spill_index index, uint64_t key, struct spill_head *head);
bool spill_next(struct spill *spill, enum spill_index index, struct spill_head *head);
/* Writes back a head that was found, with other sums or with `taken` set. */
void spill_update(struct spill *spill, const struct spill_head *head);
/* Returns the body of a record, which is borrowed until the next call. It is empty after an error. */
struct bytes spill_body(struct spill *spill, const struct spill_head *head);

#endif
