/* quantity.h - spans of time and sizes as people write them.
 *
 * The parsers read all of text (len bytes, no terminator needed). They return ERR_OK and a value above 0, or
 * ERR_INVALID and leave it untouched: nothing else may stand in the text, no sign, no blank, no fraction; zero and what
 * exceeds 64 bits are refused too. Ranges are the caller's to judge. Pure. */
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
