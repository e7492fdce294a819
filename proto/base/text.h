/*
 * text.h - normalizes text that people write: configuration, transactions, key files and the input of control files.
 * Editors and operating systems save the same text in different ways, so the differences are removed on reading.
 */
#ifndef PACT_TEXT_H
#define PACT_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Normalizes the `*len` bytes at `at` in place, and appends a '\0', for which there must be room. It removes a UTF-8
 * byte-order mark, and turns CR LF into LF. In a text without any LF, it turns CR into LF. Returns NULL on success. For
 * an unsupported encoding it returns a static message and leaves the text unchanged.
 */
const char *text_clean(char *at, size_t *len);
/* Removes, in place, the blanks at both ends of a list and on both sides of its separators. */
void text_tighten(char *text, const char *separators);

/* Decodes the UTF-8 character that begins the `len` bytes at `at`, which are at least one. Returns its length in bytes,
 * or 0 if it is invalid, overlong or a surrogate. */
size_t text_character(const uint8_t *at, size_t len, uint32_t *character);
/* Returns the value of a digit of a %XX escape, whose letters are capitals, or -1. */
int text_hex_digit(char letter);

enum { TEXT_ESCAPED_BYTES = 4 }; /* the most that one byte of a text takes when it is escaped */

/* Copies a text for a terminal or a log. Each byte of a control character, of a backslash and of the ASCII characters
 * in `also` becomes \ooo, as in /proc/mounts. The controls are those of ASCII, U+0080 to U+009F in UTF-8 or as single
 * bytes, and Unicode's line and paragraph separators. Characters that do not fit into `cap` bytes, at least 1, are left
 * out. Returns the length without the '\0'. */
size_t text_escape(const char *text, const char *also, char *to, size_t cap);
/* Returns whether the text has one of those control characters. */
bool text_has_control(const char *text);
/* Returns whether the character is one of them. */
bool text_is_control(uint32_t character);

#endif
