/* host_paths.h - `host restart-paths`, which a mount's unit runs after its start.
 *
 * The kernel ends the watches of a detached mount only when nothing uses that mount any more. Until then, systemd does
 * not notice that a .path unit watches the former mount. */
#ifndef PACT_HOST_PATHS_H
#define PACT_HOST_PATHS_H

/* Restarts the .path units that watch something in this unit's mount. Returns an exit code. */
int host_restart_paths(const char *mount_unit);

#endif
