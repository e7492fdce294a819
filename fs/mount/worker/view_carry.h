/* view_carry.h - carries a view across a reload, as a hint for the next worker's first load (client_hint).
 *
 * The hint is never served, so it may be old, incomplete or missing. The old worker therefore writes it before the
 * pause. SECTION_VIEW has a carried_view, the records of the outline (saved_view.h), and a list of contents. */
#ifndef PACT_VIEW_CARRY_H
#define PACT_VIEW_CARRY_H

#include "fs/mount/base/checkpoint.h"
#include "fs/mount/base/mount.h"

/* Leaves out the contents for which the memory or the time is too short. */
void view_export(struct mount *mount, struct checkpoint *checkpoint, bool with_contents);
/* Sets the outline and the contents of a hint, unless the checkpoint has none. The caller owns them. */
void view_import(const struct mount *mount, struct checkpoint *checkpoint, struct client_hint *hint);

#endif
