/* ghost_diff.h - the difference between the announced tree and the current one, kept when too much is pending for
 * every step to be announced. Pure.
 *
 * It keeps one record for each znode that is now elsewhere, gone, new or changed; a name that came and went in between
 * leaves none. So it is no larger than the two trees together. ghost_diff_next returns the changes of each directory in
 * the order in which they were made. A name that has changed several times counts with its last change, but comes
 * earlier if the order could not be carried out otherwise: a directory is created before its entries and removed after
 * them, and a name's old holder leaves before the new one comes. If moves form a cycle, one of them becomes a creation
 * at the new place.
 *
 * Many watchers give a name up at its deletion, or wait only for renames. So a new file or symlink is announced as a
 * rename from nowhere if it replaces another one, or if it has come to its name by a rename. */
#ifndef PACT_GHOST_DIFF_H
#define PACT_GHOST_DIFF_H

#include "fs/mount/events/agenda.h"
#include "fs/mount/events/ghost_change.h"

struct ghost_diff;

/* Returns a directory's current parent, or 0 if it is the root or is gone. */
typedef uint64_t (*ghost_parent_of)(void *arg, uint64_t id);

struct ghost_diff *ghost_diff_new(ghost_parent_of parent_of, void *arg);
void ghost_diff_free(struct ghost_diff *diff);

size_t ghost_diff_count(const struct ghost_diff *diff); /* Returns the number of records. */
/* Merges the newest change into the difference. It also accepts GHOST_TOUCH. */
void ghost_diff_note(struct ghost_diff *diff, const struct ghost_change *change);
/* Does the same for a change that may be older than others. The change's zxid gives its place in the order. */
void ghost_diff_note_dated(struct ghost_diff *diff, const struct ghost_change *change);
/* Merges a CREATE, DELETE, RENAME or EXCHANGE that the kernel has seen already. Returns how many changes it put into
 * `late`: renames from where the kernel believed a znode to be, which must be announced at once. Their names live as
 * long as those of ghost_diff_next. */
size_t ghost_diff_overtake(struct ghost_diff *diff, const struct ghost_change *change, struct ghost_change late[2]);
/* Takes out the next change of a directory that has room, or a younger change that it depends on. Returns false if
 * there is none. The change's names are valid until the next call of any function here. Directories take turns. A
 * directory without room is not asked again until ghost_diff_note_room. If `room` is NULL, all directories have room.
 */
bool ghost_diff_next(struct ghost_diff *diff, agenda_room room, void *arg, struct ghost_change *change);
void ghost_diff_note_room(struct ghost_diff *diff, uint64_t directory);

#endif
