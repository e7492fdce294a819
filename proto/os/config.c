#include "proto/os/config.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

static const char blanks[] = " \t\r\n\v\f";
static const char no_break_space[] = "\xc2\xa0"; /* appears in text that was copied from a web page */

static bool is_comment(const char *at)
{
    return *at == '#' || *at == ';';
}

static char *skip_blanks(char *at)
{
    for (;;) {
        at += strspn(at, blanks);
        if (strncmp(at, no_break_space, 2) != 0)
            return at;
        at += 2;
    }
}

/* Ends the text at `end`, or before the blanks there. */
static void end_text(char *from, char *end)
{
    for (;;) {
        if (end > from && strchr(blanks, end[-1]))
            end--;
        else if (end >= from + 2 && memcmp(end - 2, no_break_space, 2) == 0)
            end -= 2;
        else
            break;
    }
    *end = '\0';
}

/* The quotes that word processors put in place of " and '. */
static bool is_typographic_quote(const char *at)
{
    static const char *const quotes[] = {"\u201c", "\u201d", "\u201e", "\u2018", "\u2019", "\u201a"};
    for (size_t i = 0; i < sizeof quotes / sizeof *quotes; i++)
        if (strncmp(at, quotes[i], strlen(quotes[i])) == 0)
            return true;
    return false;
}

static const char *cut_quoted(char *value)
{
    char *end = strchr(value + 1, *value);
    if (!end)
        return "no closing quote";
    const char *rest = skip_blanks(end + 1);
    if (*rest && !is_comment(rest))
        return "text after the closing quote";
    *end = '\0';
    return NULL;
}

static void cut_plain(char *value)
{
    char *end = value;
    while (*end && !(is_comment(end) && (end == value || strchr(blanks, end[-1]))))
        end++;
    end_text(value, end);
}

static void normalise_name(char *name)
{
    for (; *name; name++) {
        if (*name >= 'A' && *name <= 'Z')
            *name += 'a' - 'A';
        else if (*name == '_' || *name == ' ')
            *name = '-';
    }
}

static bool is_header(char *line)
{
    static const char header[] = "[pactd]";
    if (strncasecmp(line, header, sizeof header - 1) != 0)
        return false;
    const char *rest = skip_blanks(line + sizeof header - 1);
    return !*rest || is_comment(rest);
}

const char *config_cut(char *line, char **name, char **value)
{
    const char *wrong = NULL;
    *name = NULL;
    line = skip_blanks(line);
    if (!*line || is_comment(line) || is_header(line))
        return NULL;
    char *equals = strpbrk(line, "=:");
    if (!equals || equals == line)
        return "not `name = value`";
    end_text(line, equals);
    normalise_name(line);
    *name = line;
    *value = skip_blanks(equals + 1);
    if (**value == '"' || **value == '\'')
        wrong = cut_quoted((*value)++);
    else if (is_typographic_quote(*value))
        wrong = "a typographic quote: use \" or '";
    else
        cut_plain(*value);
    return wrong ? wrong : **value ? NULL : "no value";
}
