/* option_help.h - describes options from their rows. Each `rows` may be NULL. */
#ifndef PACT_OPTIONS_OPTION_HELP_H
#define PACT_OPTIONS_OPTION_HELP_H

#include "fs/options/options.h"

/* Works like option_at, but skips the options that the help does not list. */
const struct option_row *option_listed_at(const struct option_row *row);
/* Returns a usage such as "[-r] [--since WHEN] PATH", which the caller frees. The usage ends with `operands`, and does
 * not repeat an option that `operands` names. */
char *options_usage(const struct option_row *rows, const char *operands);
/* Prints a line for each option to standard output. The column of the names has at least `width` characters. */
void options_print(const struct option_row *rows, int indent, int width);

#endif
