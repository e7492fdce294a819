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

struct command {
    const char *name;
    int (*run)(struct tool *tool, int count, char **words);
    const char *letters; /* its own options, as for getopt */
    const char *arguments, *help;
    enum command_group group;
    const char *example; /* The words after the name. */
};

/* A row without a name ends the table. */
extern const struct command commands[];

#endif
