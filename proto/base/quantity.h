/*
 * quantity.h - parses and formats durations and sizes.
 *
 * The parsers read exactly `len` bytes, which need no terminator. They return ERR_OK and a value above 0, or
 * ERR_INVALID without changing the value. They refuse signs, blanks, fractions, zero, and values that exceed 64 bits.
 * The caller checks any further limits. The functions are pure.
 */
#ifndef PACT_QUANTITY_H
#define PACT_QUANTITY_H

#include <stddef.h>
#include <stdint.h>

/* "500ms", "30s", "5m", "2h", "7d"; a bare number is seconds. */
int duration_parse(const char *text, size_t len, uint64_t *ms);
/* "4096", "512K", "64M", "2G", in either case: powers of 1,024. */
int size_parse(const char *text, size_t len, uint64_t *bytes);

/* Writes a size for people, such as "512 B" or "1.5 GiB", and returns `text`. */
enum { SIZE_TEXT_BYTES = 24 };
const char *size_text(uint64_t bytes, char text[SIZE_TEXT_BYTES]);

#endif
