/*
 * quantity.h - parses durations, sizes and switches for all programs, and formats sizes.
 *
 * A parser reads the whole text. It returns ERR_OK, or ERR_INVALID without changing the value. Signs, blanks at either
 * end and values that exceed 64 bits are refused. A fraction is rounded down to whole milliseconds or bytes. The caller
 * checks any further limits. The functions are pure.
 */
#ifndef PACT_QUANTITY_H
#define PACT_QUANTITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"

enum bare_unit { BARE_MILLISECONDS = 1, BARE_SECONDS = 1000 }; /* the unit of a number that stands alone */

/* "500ms", "30sec", "1.5h", "1h30m", "2 days", "0". The largest unit comes first. */
int duration_parse_in(struct bytes text, enum bare_unit bare, uint64_t *ms);
/* Works like duration_parse_in with BARE_SECONDS, and refuses zero. */
int duration_parse(const char *text, size_t len, uint64_t *ms);

/* "4096", "512k", "512Mi", "1GB", "1.5 GiB", "0". Every unit is a power of 1,024. */
int size_parse_or_zero(struct bytes text, uint64_t *bytes);
/* Works like size_parse_or_zero, and refuses zero. */
int size_parse(const char *text, size_t len, uint64_t *bytes);

/* "yes", "y", "true", "on" and "1", or "no", "n", "false", "off" and "0", in any case. */
int switch_parse(const char *text, bool *is_on);

/* Writes a size for people, such as "512 B" or "1.5 GiB", and returns `text`. */
enum { SIZE_TEXT_BYTES = 24 };
const char *size_text(uint64_t bytes, char text[SIZE_TEXT_BYTES]);

#endif
