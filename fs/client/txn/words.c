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
        words->list[words->count++] = copy.to;
        const char *wrong = take_word(&copy);
        if (wrong != NULL)
            return wrong;
        copy.from += *copy.from != '\0';
        *copy.to++ = '\0';
    }
}
