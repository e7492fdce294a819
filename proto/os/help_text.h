/* help_text.h - prints the help of the programs in lines of at most 80 columns.
 *
 * A text is UTF-8, and each character takes one column. A line is broken only at a blank outside brackets and
 * parentheses, unless no line has room for the whole group. A longer word exceeds the width. The caller checks the
 * stream for errors. */
#ifndef PACT_HELP_TEXT_H
#define PACT_HELP_TEXT_H

#include <stdio.h>

/* Prints each line of the text behind `indent` blanks. If a line has a gap of two blanks, as between an option and its
 * meaning, the line continues below the text that follows the gap. */
void help_print(FILE *to, int indent, const char *text);
/* Prints a command and its arguments, which may be empty. The arguments continue below the first argument. */
void help_print_usage(FILE *to, const char *command, const char *arguments);

#endif
