#include "fs/options/option_help.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "proto/os/help_text.h"

const struct option_row *option_listed_at(const struct option_row *row)
{
    while (row != NULL && (row->names == NULL || row->help == NULL)) {
        if (row->names != NULL)
            row++;
        else
            row = row->help == NULL ? row->more : NULL;
    }
    return row;
}

/* Returns a text such as "--since WHEN" behind `prefix`. The caller frees the text. */
static char *spell_option(const char *prefix, const struct option_row *row)
{
    return row->value_name != NULL ? mem_format("%s%s %s", prefix, row->names, row->value_name)
                                   : mem_format("%s%s", prefix, row->names);
}

static bool names_option(const char *usage, const struct option_row *row)
{
    static const char separators[] = " []()|";
    for (size_t len; *usage != '\0'; usage += len + strspn(usage + len, separators)) {
        len = strcspn(usage, separators);
        if (len == strlen(row->names) && strncmp(usage, row->names, len) == 0)
            return true;
    }
    return false;
}

char *options_usage(const struct option_row *rows, const char *operands)
{
    char *usage = mem_text("");
    for (const struct option_row *row = option_listed_at(rows); row != NULL; row = option_listed_at(row + 1)) {
        if (names_option(usage, row) || names_option(operands, row))
            continue;
        char *before = usage, *option = spell_option("", row);
        usage = row->usage != NULL ? mem_format("%s%s ", before, row->usage)
                                   : mem_format("%s[%s]%s ", before, option, row->is_list ? "…" : "");
        free(option);
        free(before);
    }
    const size_t len = strlen(usage), last_blank = len > 0 && *operands == '\0';
    char *whole = mem_format("%.*s%s", (int)(len - last_blank), usage, operands);
    free(usage);
    return whole;
}

/* If the first option has both names, as in "-s, --servers", all long names stand in one column. */
static char *label_option(const struct option_row *rows, const struct option_row *row)
{
    const bool has_letter_column = strchr(option_listed_at(rows)->names, ',') != NULL;
    return spell_option(has_letter_column && option_letter(row) == '\0' ? "    " : "", row);
}

void options_print(const struct option_row *rows, int indent, int width)
{
    const struct option_row *row;
    for (row = option_listed_at(rows); row != NULL; row = option_listed_at(row + 1)) {
        char *label = label_option(rows, row);
        width = (int)strlen(label) > width ? (int)strlen(label) : width;
        free(label);
    }
    for (row = option_listed_at(rows); row != NULL; row = option_listed_at(row + 1)) {
        char *label = label_option(rows, row), *line = mem_format("%-*s  %s", width, label, row->help);
        help_print(stdout, indent, line);
        free(line);
        free(label);
    }
    /* The last row of a table may have a text that stands for further options. */
    for (row = rows; row != NULL && (row->names != NULL || row->help == NULL);)
        row = row->names != NULL ? row + 1 : row->more;
    if (row != NULL)
        help_print(stdout, indent, row->help);
}
