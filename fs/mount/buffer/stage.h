/* stage.h - the bytes of one pending version (written.h).
 *
 * Pure. A stage is the file as its writer sees it (`view`: what was there at the first write, with the writer's own
 * changes) and a note of which parts are the writer's. A commit carries only those, and apply puts them on what is
 * current then: two writers of different parts do not undo each other.
 *
 * A mapping can change more separate bytes than a commit has edits. The ranges of a *coarse* stage include the bytes
 * between such changes, so only the bytes that differ from the base are the writer's. Its edits are right only on top
 * of that base.
 *
 * Invariants, of which stage_check asserts the first two:
 * 1. ranges are sorted, not empty, do not touch, and lie within the view;
 * 2. bytes is the sum of their lengths;
 * 3. if truncated, everything from `low` on is the writer's: `low` is the smallest size the file was cut to, and the
 *    view's size is the size after the commit, whatever is current then. */
#ifndef PACT_STAGE_H
#define PACT_STAGE_H

#include "proto/base/errors.h"
#include "proto/base/limits.h"
#include "replica/state/base/data.h"

/* The edits of a commit leave room for an append. Beyond STAGE_RANGES ranges, the nearest two are merged, including
 * the view's bytes between them. */
enum { STAGE_EDITS = LIMIT_EDITS - 1, STAGE_RANGES = STAGE_EDITS - 2 };

struct range {
    uint64_t offset, end; /* bytes */
};

/* Zero-initialise it. */
struct stage {
    bool open;         /* something is staged: view counts */
    struct data *view; /* owned; NULL is an empty file */
    struct range *ranges;
    size_t count, capacity;
    uint64_t bytes;
    bool truncated, is_coarse;
    uint64_t low;
    uint64_t least; /* Unless it is truncated, the file has at least this size after the commit. */
};

void stage_check(const struct stage *stage);

/* These change nothing if they fail. `base` is the file as it is now, used if nothing is staged yet.
 * ERR_OK or ERR_TOO_BIG. */
int stage_write(struct stage *stage, struct data *base, uint64_t offset, const void *at, size_t len);
int stage_truncate(struct stage *stage, struct data *base, uint64_t size);
int stage_grow(struct stage *stage, struct data *base, uint64_t size);

/* Writes the staged changes to `edits` (room for `count` + 2) for one OP_WRITE and returns their number. The edits
 * borrow from *bytes, which has one spare byte at its end, and which the caller frees. */
size_t stage_edits(const struct stage *stage, struct edit *edits, void **bytes);

/* For a stage that replaces the whole file: leaves out the blocks that `base` has already. The stage is then right only
 * on top of exactly that content. Returns false, and changes nothing, unless that saves half of a file of several
 * blocks. */
bool stage_reduce(struct stage *stage, const struct data *base);

/* For a coarse stage that rests on `base`: makes *to (zero-initialised) a precise stage with as many of the writer's
 * first bytes as fit. Returns the offset before which none is left. Pass that to stage_forget after their commit. */
uint64_t stage_refine(const struct stage *stage, const struct data *base, struct stage *to);
/* Forgets the ranges, and parts of ranges, before `end`. The stage is no longer coarse if all of the rest is precise.
 */
void stage_forget(struct stage *stage, uint64_t end);

/* Copies the ranges and the view to *to (zero-initialised). */
void stage_copy(const struct stage *stage, struct stage *to);

/* Replaces *data by the file as a commit of the stage would leave it, and releases the old reference. */
void stage_apply(const struct stage *stage, struct data **data);

/* Makes the view that of the same changes on another version of the file. It has rested on `old_base` so far. */
void stage_rebase(struct stage *stage, const struct data *old_base, struct data *base);

/* Forgets everything and frees it; the stage can be used again. */
void stage_clear(struct stage *stage);

#endif
