/* saved_view.h - the part of a view that cache=FILE saves, as one step of records (replica/state/view.h).
 *
 * That part is everything at and below the kept paths, and the entries of the directories on the way there. It lacks
 * ephemerals and unborn files, because their sessions may have ended by the time it is read. */
#ifndef PACT_SAVED_VIEW_H
#define PACT_SAVED_VIEW_H

#include "replica/state/view.h"

/* Appends the records. The paths in `keep` count from the directory `root`, and the list ends with NULL.
 *
 * Returns 0 if the view has all of that part. Otherwise the result is a hash of the gaps: directories that are partial,
 * and files without their content. */
uint64_t saved_view_write(struct view_bytes *to, const struct state *view, uint64_t root, const char *const *keep);
/* Appends the records of the view's *outline* instead, which shows what the view subscribes to. The outline has all
 * directories, and the files of the partial directories. */
void saved_view_write_outline(struct view_bytes *to, const struct state *view);
/* Returns the view that the records make, or NULL if they are malformed. The caller frees it with state_free. */
struct state *saved_view_read(struct bytes records);

#endif
