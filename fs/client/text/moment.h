/* moment.h - parses a point in the tree's history, as a user writes it. */
#ifndef PACT_CLIENT_MOMENT_H
#define PACT_CLIENT_MOMENT_H

#include <stdbool.h>

#include "proto/query.h"

/*
 * Accepts these forms, and returns ERR_OK, ERR_INVALID, or ERR_TOO_LATE for a time in the future:
 *
 *     a zxid              21474836498, 0x500000012
 *     an age              -10m (proto/base/quantity.h), "10m ago", "1 hour ago"
 *     a recent day        today, yesterday; and a time of today, such as 01:40
 *     a date and time     2026-12-24, 2026-12-24T18:00, "2026-12-24 18:00:07.5"; local unless Z or +01:00 follows
 *     seconds since 1970  @1798135200
 *
 * A text that can mean two things is invalid: a decimal number below the first zxid, and a local time that a change of
 * summer time skips or repeats.
 */
int moment_parse(const char *text, struct moment *moment);
/* Returns whether the text has only decimal digits, so that its writer may have meant a time. */
bool moment_is_decimal(const char *text);
/* Returns whether the text can mean another moment when it is parsed again, as an age does. */
bool moment_is_relative(const char *text);

#endif
