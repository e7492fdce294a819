#include "proto/base/text.h"

#include <stdio.h>
#include <string.h>

enum { KEEP_BITS = 6, MOST_BYTES = 4 }; /* These describe the bytes of a character in UTF-8. */

static const char utf8_mark[] = "\xef\xbb\xbf";

static bool begins_with(const char *at, size_t len, const char *mark, size_t mark_len)
{
    return len >= mark_len && memcmp(at, mark, mark_len) == 0;
}

/* UTF-16 without a byte-order mark is recognized by a zero byte, assuming that the first character is ASCII. */
static const char *find_foreign_encoding(const char *at, size_t len)
{
    if (begins_with(at, len, "\xff\xfe\0\0", 4) || begins_with(at, len, "\0\0\xfe\xff", 4))
        return "the text is in UTF-32: save it as UTF-8";
    if (begins_with(at, len, "\xff\xfe", 2) || begins_with(at, len, "\xfe\xff", 2) ||
        (len >= 2 && (at[0] == '\0') != (at[1] == '\0')))
        return "the text is in UTF-16: save it as UTF-8";
    return NULL;
}

/* Returns the new length. */
static size_t unify_line_ends(char *at, size_t len)
{
    bool only_cr = memchr(at, '\n', len) == NULL;
    size_t kept = 0;
    for (size_t i = 0; i < len; i++) {
        bool ends_line = at[i] == '\r' && (only_cr || i + 1 == len || at[i + 1] == '\n');
        if (!ends_line)
            at[kept++] = at[i];
        else if (only_cr)
            at[kept++] = '\n';
    }
    return kept;
}

const char *text_clean(char *at, size_t *len)
{
    const char *wrong = find_foreign_encoding(at, *len);
    if (wrong != NULL)
        return wrong;
    if (begins_with(at, *len, utf8_mark, sizeof utf8_mark - 1)) {
        *len -= sizeof utf8_mark - 1;
        memmove(at, at + sizeof utf8_mark - 1, *len);
    }
    *len = unify_line_ends(at, *len);
    at[*len] = '\0';
    return NULL;
}

void text_tighten(char *text, const char *separators)
{
    char *to = text;
    for (const char *at = text; *at != '\0'; at++) {
        const char *next = at + strspn(at, " \t");
        if (next > at && (to == text || strchr(separators, to[-1]) != NULL || strchr(separators, *next) != NULL))
            at = next;
        if (*at == '\0')
            break;
        *to++ = *at;
    }
    *to = '\0';
}

size_t text_character(const uint8_t *at, size_t len, uint32_t *character)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    const size_t bytes = *at < 0x80   ? 1
                         : *at < 0xc0 ? 0
                         : *at < 0xe0 ? 2
                         : *at < 0xf0 ? 3
                         : *at < 0xf8 ? MOST_BYTES
                                      : 0;
    if (bytes == 0 || bytes > len)
        return 0;
    *character = bytes == 1 ? *at : *at & (0x7fu >> bytes);
    for (size_t i = 1; i < bytes; i++) {
        if (at[i] >> KEEP_BITS != 2)
            return 0;
        *character = *character << KEEP_BITS | (at[i] & 0x3f);
    }
    bool is_surrogate = *character >= 0xd800 && *character < 0xe000;
    return *character < least[bytes] || *character > 0x10ffff || is_surrogate ? 0 : bytes;
}

int text_hex_digit(char letter)
{
    const char *digits = "0123456789ABCDEF", *digit = letter == '\0' ? NULL : strchr(digits, letter);
    return digit == NULL ? -1 : (int)(digit - digits);
}

bool text_is_control(uint32_t character)
{
    return character < ' ' || (character >= 0x7f && character <= 0x9f) || character == 0x2028 || character == 0x2029;
}

/* Returns the length of the character that begins a text. A byte that is not UTF-8 counts as Latin-1, as it does for a
 * terminal with eight-bit controls. */
static size_t next_character(const char *text, uint32_t *character)
{
    const size_t len = text_character((const uint8_t *)text, strnlen(text, MOST_BYTES), character);
    if (len == 0)
        *character = (uint8_t)*text;
    return len == 0 ? 1 : len;
}

bool text_has_control(const char *text)
{
    for (uint32_t character; *text != '\0';) {
        text += next_character(text, &character);
        if (text_is_control(character))
            return true;
    }
    return false;
}

size_t text_escape(const char *text, const char *also, char *to, size_t cap)
{
    size_t len = 0;
    for (uint32_t character; *text != '\0';) {
        const size_t bytes = next_character(text, &character);
        const bool escapes = text_is_control(character) || *text == '\\' || strchr(also, *text) != NULL;
        if (len + bytes * (escapes ? TEXT_ESCAPED_BYTES : 1) >= cap)
            break;
        for (const char *end = text + bytes; text < end; text++)
            if (escapes)
                len += (size_t)snprintf(to + len, cap - len, "\\%03o", (uint8_t)*text);
            else
                to[len++] = *text;
    }
    to[len] = '\0';
    return len;
}
