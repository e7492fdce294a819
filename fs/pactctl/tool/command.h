/* command.h - describes a command of pactctl. command_table.c has the table of commands. */
#ifndef PACT_TOOL_COMMAND_H
#define PACT_TOOL_COMMAND_H

#include <limits.h>

#include "fs/options/options.h"

struct tool;

enum command_group {
    GROUP_NONE, /* for verbs */
    GROUP_READ,
    GROUP_WRITE,
    GROUP_TREES,
    GROUP_LOCKS,
    GROUP_HOSTS,
    GROUP_KEYS,
    GROUP_CLUSTER,
    GROUP_ZOOKEEPER,
    GROUP_SHELL,
    GROUPS
};

struct command {
    const char *name;
    /* The options are stored before the call. `words` are the operands, and NULL follows the last. Returns an exit
     * code, or WRONG_ARGUMENTS without a message. */
    int (*run)(struct tool *tool, char **words);
    /* If a command has neither options nor verbs, an operand may begin with a dash even without "--". */
    const struct option_row *options;
    enum command_group group;
    int least_operands, most_operands; /* TAKES gives both. With another number, the usage is printed. */

    /* The help, and the error for wrong arguments, come from these texts. */
    /* The end of the usage. The options that this text does not name are put before it. The parser reads the text too:
     * the word for VALUE and the words for COMMAND are never options. */
    const char *operands;
    const char *summary; /* The summary of a command must fit its one line in the overview. */
    const char *details;
    const char *example; /* The words after the name. */
    /* The command was released without options. So a word that is not exactly one of its options is an operand. */
    bool has_dashed_operands;

    /* A command with verbs has neither `run` nor `options`, because each verb is a command of its own. A row without a
     * name ends the table. */
    const struct command *verbs;
};

#define TAKES(least, most) (least), (most)
enum { ANY = INT_MAX };

/* What an option accepts if its value goes to parse_moment. */
#define ACCEPTS_MOMENT "a zxid, or a time such as -10m or 2026-12-24T18:00"

#endif
