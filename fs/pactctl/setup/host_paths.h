/* host_paths.h - `host restart-paths`, which a mount's unit runs after its start.
 *
 * The kernel ends the watches of a detached mount only when nothing uses that mount any more. Until then, systemd does
 * not notice that a .path unit watches the former mount. */
#ifndef PACT_HOST_PATHS_H
#define PACT_HOST_PATHS_H

#include "fs/pactctl/tool/pactctl.h"

/* Restarts the .path units that watch something in the mount of the unit words[0]. Returns an exit code. */
int host_restart_paths(struct tool *tool, char **words);

#endif
