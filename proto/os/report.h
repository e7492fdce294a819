/* report.h - a replica's log. Each event is one line on standard error: `2026-11-22T10:11:12.345Z level text`. The
 * journal gets the level as a priority too. Any thread. */
#ifndef PACT_REPORT_H
#define PACT_REPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum report_level { REPORT_ERROR, REPORT_WARN, REPORT_INFO, REPORT_DEBUG };

/* Parses "error", "warn", "info" or "debug". Returns false for any other name. */
bool report_parse_level(const char *name, enum report_level *level);
/* Sets the process's level, initially REPORT_INFO. Lines above it are not written. */
void report_set_level(enum report_level level);
__attribute__((format(printf, 2, 3))) void report(enum report_level level, const char *format, ...);

enum { REPORT_TIME_BYTES = sizeof "2026-11-22T10:11:12.345Z" };
/* Writes a time, in ns since 1970, as the lines of the log have it. */
void report_time(int64_t ns, char text[REPORT_TIME_BYTES]);

#endif
