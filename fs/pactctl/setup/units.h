/* units.h - starts and stops systemd's units, through systemctl. */
#ifndef PACT_UNITS_H
#define PACT_UNITS_H

#include <stdbool.h>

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

#endif
