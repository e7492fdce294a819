#include "fs/recipes/base/quote.h"

#include <stdbool.h>
#include <wchar.h>
#include <wctype.h>

#include "proto/base/memory.h"
#include "proto/base/text.h"

/* Returns the bytes of the first character, or 0 if that character is not printable. */
static size_t printable_bytes(const char *text)
{
    wchar_t character = 0;
    const size_t most = strnlen(text, MB_CUR_MAX), len = mbrtowc(&character, text, most, &(mbstate_t){0});
    return len <= most && iswprint((wint_t)character) ? len : 0;
}

static bool is_all_printable(const char *text)
{
    for (size_t len; (len = printable_bytes(text)) > 0;)
        text += len;
    return *text == '\0';
}

static void write_dollar_quoted(const char *text, char *to)
{
    static const char special[] = "\a\b\033\f\n\r\t\v\\'", letters[] = "abEfnrtv\\'";
    to = stpcpy(to, "$'");
    while (*text != '\0') {
        const char *known = strchr(special, *text);
        const size_t len = printable_bytes(text);
        if (known != NULL)
            to += sprintf(to, "\\%c", letters[known - special]);
        else if (len == 0)
            to += sprintf(to, "\\%03o", (unsigned char)*text);
        else
            to = mempcpy(to, text, len);
        text += len > 0 ? len : 1;
    }
    *to = '\'';
}

static void write_backslashed(const char *text, char *to)
{
    for (const char *at = text; *at != '\0'; at++) {
        if (strchr(" !\"$&'()*,;<>?[\\]^`{|}", *at) != NULL || (at == text && strchr("#~", *at) != NULL))
            *to++ = '\\';
        *to++ = *at;
    }
}

char *quote_word(const char *text)
{
    char *word = mem_new(TEXT_ESCAPED_BYTES * strlen(text) + sizeof "$''");
    if (is_all_printable(text))
        write_backslashed(text, word);
    else
        write_dollar_quoted(text, word);
    return word;
}

char *quote_unprintable(const char *text)
{
    return is_all_printable(text) ? mem_text(text) : quote_word(text);
}
