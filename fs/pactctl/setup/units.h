/* units.h - starts and stops systemd's units, through systemctl. */
#ifndef PACT_UNITS_H
#define PACT_UNITS_H

#include <stdbool.h>
#include <stdint.h>

#include "fs/pactctl/tool/pactctl.h"

struct unit {
    const char *name;
    bool is_enabled_by_us, is_started_by_us;
};

bool systemd_is_running(void);
bool unit_is_active(const char *name);
bool unit_is_enabled(const char *name);
/* Enables and starts the unit, and waits until it is ready. Returns EXIT_DONE, or prints one line and returns
 * EXIT_FAILED. A pending SIGINT, SIGTERM or SIGHUP ends the wait. */
int unit_start(struct unit *unit);
/* Reverses what unit_start did, even if that failed. Returns false if the unit may still be running. */
bool unit_undo(struct unit *unit);

/* Returns the units that match a pattern and are not inactive. Call free_paths for the result. */
struct paths units_matching(const char *pattern);
/* Returns a line for each value of a property, or "" if systemctl fails. The caller frees the text. */
char *unit_property(const char *name, const char *property);
/* Returns 0 if systemctl fails. */
uint64_t unit_number(const char *name, const char *property);

/* These return EXIT_DONE, or print one line and return EXIT_FAILED. */

/* Runs a verb of systemctl, with an option or NULL. A pending SIGINT, SIGTERM or SIGHUP ends the wait. */
int unit_command(const char *verb, const char *option, const char *name);
/* Restarts the unit, even if a signal is pending. */
int unit_restart(const char *name);
/* Stops the unit if it exists and runs. */
int unit_stop(const char *name);
/* Disables and stops the unit. */
int unit_end(const char *name);
/* Starts a command, which ends with NULL, as a transient unit. It does not wait for the command. */
int unit_run(const char *name, const char *const *command);

#endif
