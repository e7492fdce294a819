#include "fs/options/options.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/errors.h"
#include "proto/base/memory.h"
#include "proto/base/quantity.h"

/* getopt_long returns this number plus the index of the row for a long option. */
enum { FIRST_LONG_CODE = UCHAR_MAX + 1 };

bool parse_number(const char *text, int64_t *number)
{
    char *end;
    if (*text < '0' || *text > '9')
        return false;
    errno = 0;
    *number = strtoll(text, &end, 10);
    return errno == 0 && *end == '\0';
}

/* --- rows --- */

const struct option_row *option_at(const struct option_row *row)
{
    while (row != NULL && row->names == NULL)
        row = row->more;
    return row;
}

char option_letter(const struct option_row *row)
{
    return (char)(row->names[1] != '-' ? row->names[1] : '\0');
}

const char *option_long_name(const struct option_row *row)
{
    return strstr(row->names, "--");
}

const struct option_row *option_find_long(const struct option_row *rows, const char *word)
{
    for (const struct option_row *row = option_at(rows); row != NULL; row = option_at(row + 1))
        if (option_long_name(row) != NULL && strncmp(option_long_name(row), word, strcspn(word, "=")) == 0)
            return row;
    return NULL;
}

/* --- parsing --- */

/* Returns parser->count if no row has these names. */
static size_t index_of_names(const struct option_parser *parser, const char *names)
{
    size_t i = 0;
    while (i < parser->count && strcmp(parser->rows[i]->names, names) != 0)
        i++;
    return i;
}

void option_parser_add(struct option_parser *parser, const struct option_row *rows)
{
    for (const struct option_row *row = option_at(rows); row != NULL; row = option_at(row + 1)) {
        assert(parser->count < OPTIONS_MAX);
        if (index_of_names(parser, row->names) == parser->count)
            parser->rows[parser->count++] = row;
    }
}

static int call_getopt(const struct option_parser *parser, int count, char **words)
{
    struct option longs[OPTIONS_MAX + 1] = {{0}}, *next_long = longs;
    char letters[2 * OPTIONS_MAX + 2] = "+", *next_letter = letters + 1;
    for (size_t i = 0; i < parser->count; i++) {
        const struct option_row *row = parser->rows[i];
        const bool has_value = row->value_name != NULL;
        if (option_long_name(row) != NULL)
            *next_long++ = (struct option){option_long_name(row) + 2, has_value ? required_argument : no_argument, NULL,
                                           FIRST_LONG_CODE + (int)i};
        if (option_letter(row) == '\0')
            continue;
        *next_letter++ = option_letter(row);
        if (has_value)
            *next_letter++ = ':';
    }
    opterr = 0;
    return getopt_long(count, words, letters, longs, NULL);
}

static const struct option_row *row_of_code(const struct option_parser *parser, int code)
{
    if (code >= FIRST_LONG_CODE)
        return parser->rows[code - FIRST_LONG_CODE];
    for (size_t i = 0; code != 0 && i < parser->count; i++)
        if (option_letter(parser->rows[i]) == code)
            return parser->rows[i];
    return NULL;
}

enum option_result option_read(struct option_parser *parser, int count, char **words)
{
    const int at = optind > 0 ? optind : 1;
    const int code = call_getopt(parser, count, words);
    if (code == -1)
        return OPTION_END;
    parser->word = words[at];
    parser->row = row_of_code(parser, code == '?' ? optopt : code);
    return code == '?' ? OPTION_REFUSED : OPTION_FOUND;
}

bool option_store(const struct option_row *row, const char *value)
{
    int64_t *number = row->field;
    switch (row->kind) {
    case OPTION_KIND_FLAG:
    case OPTION_KIND_FLAG_OFF:
        *(bool *)row->field = row->kind == OPTION_KIND_FLAG;
        return true;
    case OPTION_KIND_TEXT:
        *(const char **)row->field = value;
        return true;
    case OPTION_KIND_NUMBER:
        return parse_number(value, number) && *number >= row->least && *number <= row->most;
    case OPTION_KIND_DURATION:
        return duration_parse(value, strlen(value), row->field) == ERR_OK;
    case OPTION_KIND_CUSTOM:
        return row->parse(value, row->field);
    }
    return false;
}

/* Names the last option in the form that was written, but in full. The caller frees the text. */
static char *name_last_option(const struct option_parser *parser)
{
    if (strncmp(parser->word, "--", 2) != 0)
        return mem_format("-%c", parser->row != NULL ? option_letter(parser->row) : optopt);
    if (parser->row != NULL)
        return mem_text(option_long_name(parser->row));
    return mem_format("%.*s", (int)strcspn(parser->word, "="), parser->word);
}

char *option_refusal(const struct option_parser *parser, const char *command)
{
    const struct option_row *row = parser->row;
    const char *prefix = command != NULL ? command : "", *colon = command != NULL ? ": " : "";
    char *name = name_last_option(parser), *text;
    if (row == NULL)
        text = mem_format("%s%sunknown option %s; pactctl help all lists the options", prefix, colon, name);
    else
        text = mem_format("%s%s%s takes %s", prefix, colon, name, row->value_name != NULL ? row->accepts : "no value");
    free(name);
    return text;
}

/* `earlier` is the value that the option had before, or NULL. */
static char *store_once(const struct option_parser *parser, const char *command, const char *value, const char *earlier)
{
    const bool conflicts = earlier != NULL && !parser->row->is_list && strcmp(earlier, value) != 0;
    if (!conflicts && option_store(parser->row, value))
        return NULL;
    char *name = name_last_option(parser);
    char *text = conflicts ? mem_format("%s: %s is given twice", command, name)
                           : mem_format("%s: %s takes %s, not \"%s\"", command, name, parser->row->accepts, value);
    free(name);
    return text;
}

char *options_parse(struct option_parser *parser, int count, char **words)
{
    const char *values[OPTIONS_MAX] = {0};
    optind = 0;
    for (enum option_result result; (result = option_read(parser, count, words)) != OPTION_END;) {
        if (result == OPTION_REFUSED)
            return option_refusal(parser, words[0]);
        const char **value = &values[index_of_names(parser, parser->row->names)], *earlier = *value;
        *value = optarg != NULL ? optarg : "";
        char *wrong = store_once(parser, words[0], *value, earlier);
        const bool is_one_word_left = optind == count - 1 && words[optind] != parser->word;
        if (wrong != NULL || (parser->row->precedes_operand && is_one_word_left))
            return wrong;
    }
    return NULL;
}
