/* command_line.h - sorts the words of a command line into shared options, the command's options, and operands. */
#ifndef PACT_COMMAND_LINE_H
#define PACT_COMMAND_LINE_H

#include "fs/pactctl/tool/pactctl.h"

/* The options that all commands take. They may stand before the command too. */
extern const struct option_row shared_options[];
struct shared_values {
    struct tool tool; /* `config_dir` is NULL unless the option is given. */
    bool wants_help, wants_version;
};
extern struct shared_values shared_values;

struct command_line {
    const struct command *command, *verb;
    /* The command's name, its own options, and from `options_end` on its operands. NULL follows the last word. */
    char **words;
    int options_end, count;
};

/* These two functions store the shared options, and stop at --help or --version. */

/* Reads the options before the command. `optind` is the command's index then. Returns an exit code. */
int command_line_begin(int count, char **words);
/* Rearranges the words, of which the first is the command's name. Takes out the verb, the shared options, and a "--"
 * before the operands. A value, a command to run and the words after "--" are never options. */
struct command_line command_line_sort(const struct command *command, int count, char **words);

/* Stores the command's own options. `optind` is the index of the first operand then. Returns an exit code, or
 * WRONG_ARGUMENTS without a message. */
int command_line_parse(const struct command_line *line);

#endif
