#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "fs/client/txn/operation.h"

#define BLANKS            " \t"
#define ESCAPED_IN_QUOTES "\"\\$`"
#define ESCAPED           BLANKS ESCAPED_IN_QUOTES "'#;&|<>()[]{}*?!~^,="

/* Words are copied within their line, so `to` never overtakes `from`. */
struct copy {
    char *from, *to;
};

static bool is_one_of(char letter, const char *set)
{
    return letter != '\0' && strchr(set, letter) != NULL;
}

/* Copies the text between two quotes. */
static const char *take_quoted(struct copy *copy)
{
    const char quote = *copy->from++;
    while (*copy->from != quote) {
        if (*copy->from == '\0')
            return "an open quote";
        copy->from += quote == '"' && *copy->from == '\\' && is_one_of(copy->from[1], ESCAPED_IN_QUOTES);
        *copy->to++ = *copy->from++;
    }
    copy->from++;
    return *copy->from == quote ? "two quotes in a row would be lost: put the whole value in the other kind of quotes"
                                : NULL;
}

/* Copies the byte after a backslash. A backslash at the end of the line stands for itself. */
static const char *take_escaped(struct copy *copy)
{
    if (copy->from[1] != '\0' && !is_one_of(*++copy->from, ESCAPED))
        return "a backslash outside quotes would be lost: put the whole value in single quotes";
    *copy->to++ = *copy->from++;
    return NULL;
}

/* Copies the byte that up to `most` digits stand for. */
static bool take_code(struct copy *copy, const char *digits, size_t most, int base)
{
    char number[4] = "";
    for (size_t len = 0; len < most && is_one_of(*copy->from, digits); len++)
        number[len] = *copy->from++;
    const unsigned long code = strtoul(number, NULL, base);
    *copy->to++ = (char)code;
    return number[0] != '\0' && code <= UCHAR_MAX;
}

/* Copies the byte that the text after a backslash stands for. */
static bool take_sequence(struct copy *copy)
{
    static const char letters[] = "abeEfnrtv\\'\"?", bytes[] = "\a\b\033\033\f\n\r\t\v\\'\"?";
    if (is_one_of(*copy->from, letters)) {
        *copy->to++ = bytes[strchr(letters, *copy->from++) - letters];
        return true;
    }
    if (*copy->from != 'x')
        return take_code(copy, "01234567", 3, 8);
    copy->from++;
    return take_code(copy, "0123456789abcdefABCDEF", 2, 16);
}

/* Copies the text of $'…', which is how bash's printf %q writes control characters. */
static const char *take_dollar_quoted(struct copy *copy)
{
    for (copy->from += 2; *copy->from != '\'';) {
        const char letter = *copy->from++;
        if (letter == '\0')
            return "an open quote";
        if (letter != '\\')
            *copy->to++ = letter;
        else if (!take_sequence(copy))
            return "an unknown escape in $'...': write the byte as x and two hex digits after the backslash";
    }
    copy->from++;
    return *copy->from == '\0' || is_one_of(*copy->from, BLANKS) ? NULL : "text follows $'...': quote the whole word";
}

/* A path may have quotes around one of its names. In other words, such as {"a":1}, quotes are likely to be data. */
static const char *take_word(struct copy *copy)
{
    const bool is_path = *copy->from == '/';
    const char *wrong = NULL;
    for (bool follows_text = false; wrong == NULL && *copy->from != '\0' && !is_one_of(*copy->from, BLANKS);) {
        const bool is_quote = is_one_of(*copy->from, "'\""), is_escape = *copy->from == '\\';
        if (is_quote && follows_text && !is_path)
            wrong = "a quote inside a word would be lost: put the whole value in the other kind of quotes";
        else if (is_quote)
            wrong = take_quoted(copy);
        else if (is_escape)
            wrong = take_escaped(copy);
        else
            *copy->to++ = *copy->from++;
        follows_text = !is_quote && !is_escape;
    }
    return wrong;
}

int count_words(char *const *words)
{
    int count = 0;
    while (words[count] != NULL)
        count++;
    return count;
}

const char *words_split(char *line, struct words *words)
{
    struct copy copy = {line, line};
    *words = (struct words){0};
    for (;;) {
        copy.from += strspn(copy.from, BLANKS);
        if (*copy.from == '#')
            words->comment = copy.from + 1;
        if (*copy.from == '\0' || words->comment != NULL)
            return NULL;
        if (words->count == LIMIT_WORDS)
            return "too many words: put a value with blanks in quotes";
        if (words->count > 0 && strlen(words->list[words->count - 1]) < words->last_len)
            return NUL_REFUSAL;
        const char *word = words->list[words->count++] = copy.to;
        const char *wrong = strncmp(copy.from, "$'", 2) == 0 ? take_dollar_quoted(&copy) : take_word(&copy);
        if (wrong != NULL)
            return wrong;
        words->last_len = (size_t)(copy.to - word);
        copy.from += *copy.from != '\0';
        *copy.to++ = '\0';
    }
}
