/* command_table.h - the commands of pactctl, and their help. */
#ifndef PACT_COMMAND_TABLE_H
#define PACT_COMMAND_TABLE_H

#include "fs/pactctl/tool/pactctl.h"

enum command_group {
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

/* The help, and the error for wrong arguments, come from these texts. */
struct command_help {
    const char *name, *arguments;
    const char *summary; /* The summary of a command must fit its one line in the overview. */
    const char *details;
    const char *example; /* The words after the name. */
};

struct command {
    /* Returns an exit code, or WRONG_ARGUMENTS without a message. */
    int (*run)(struct tool *tool, int count, char **words);
    const char *letters; /* its own options, as for getopt */
    enum command_group group;
    /* NULL, or a table that ends with a row without a name. The command then runs only with one of those verbs. */
    const struct command_help *verbs;
    struct command_help help;
};

/* A row without a function ends the table. */
extern const struct command commands[];

#endif
