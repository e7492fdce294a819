/* ghost_diff.h - the difference between the announced tree and the current one, kept when too much is pending for
 * every step to be announced. Pure.
 *
 * It keeps one record for each znode that is now elsewhere, gone, new or changed; a name that came and went in between
 * leaves none. So it is no larger than the two trees together. ghost_diff_next returns changes in an order that can be
 * carried out: a directory is created before its entries and removed after them, and a name's old holder leaves before
 * the new one comes. If moves form a cycle, one of them becomes a creation at the new place. */
#ifndef PACT_GHOST_DIFF_H
#define PACT_GHOST_DIFF_H

#include "fs/mount/events/ghost_change.h"

struct ghost_diff;

/* Returns a directory's current parent, or 0 if it is the root or is gone. */
typedef uint64_t (*ghost_parent_of)(void *arg, uint64_t id);

struct ghost_diff *ghost_diff_new(ghost_parent_of parent_of, void *arg);
void ghost_diff_free(struct ghost_diff *diff);

size_t ghost_diff_count(const struct ghost_diff *diff); /* Returns the number of records. */
/* Merges a change into the difference. It also accepts GHOST_TOUCH. */
void ghost_diff_note(struct ghost_diff *diff, const struct ghost_change *change);
/* Merges a CREATE, DELETE, RENAME or EXCHANGE that the kernel has seen already. Returns how many changes it put into
 * `late`: renames from where the kernel believed a znode to be, which must be announced at once. Their names live as
 * long as those of ghost_diff_next. */
size_t ghost_diff_overtake(struct ghost_diff *diff, const struct ghost_change *change, struct ghost_change late[2]);
/* Takes out the next change in a directory that has room; changes that it depends on come first even without room. Its
 * names are valid until the next call of any function here. Returns false if the first GHOST_DIFF_LOOK records hold
 * none; those move to the end. */
enum { GHOST_DIFF_LOOK = 64 };
bool ghost_diff_next(struct ghost_diff *diff, bool (*room)(void *arg, uint64_t directory), void *arg,
                     struct ghost_change *change);

#endif
