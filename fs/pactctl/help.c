#include "fs/pactctl/help.h"

#include <ctype.h>

#include "proto/base/number.h"

static void print_indented(const char *text, int indent)
{
    while (*text != '\0') {
        const int len = (int)strcspn(text, "\n");
        printf("%*s%.*s\n", indent, "", len, text);
        text += text[len] == '\n' ? len + 1 : len;
    }
}

#define SYNOPSIS "usage: pactctl [-s SERVERS] [--key FILE] [--config-dir DIR] [--json] COMMAND …\n"

static void print_options(void)
{
    puts("\nOptions:"
         "\n  -s, --servers SERVERS  HOST:CLIENTPORT[,…] or embedded:DIR; by default"
         "\n                         $PACTFS_SERVERS, /etc/pactfs/servers, or " DEFAULT_SERVERS
         "\n  -k, --key FILE         by default $PACTFS_KEY, or /etc/pactfs/mount.key"
         "\n      --config-dir DIR   use DIR in place of " DEFAULT_CONFIG_DIR
         "\n  -j, --json             print JSON, one object per line"
         "\n  -h, --help             print this help"
         "\n  -V, --version          print the version"
         "\n\nExit status: 0 on success, 1 on failure, 2 for an invalid command line.");
}

void print_help(const struct command *command)
{
    static const char *const groups[GROUPS] = {
        [GROUP_READ] = "Read",       [GROUP_WRITE] = "Write",         [GROUP_TREES] = "Whole trees",
        [GROUP_LOCKS] = "Locks",     [GROUP_HOSTS] = "Hosts",         [GROUP_KEYS] = "Keys",
        [GROUP_CLUSTER] = "Cluster", [GROUP_ZOOKEEPER] = "ZooKeeper", [GROUP_SHELL] = "Shell"};
    if (command != NULL) {
        printf("usage: pactctl [OPTION]… %s %s\n\n", command->name, command->arguments);
        print_indented(command->help, 2);
        printf("\nExample:\n  pactctl %s%s%s\n", command->name, *command->example != '\0' ? " " : "", command->example);
        puts("\nFor the options that all commands take, see pactctl --help.");
        return;
    }
    puts(SYNOPSIS);
    for (enum command_group group = 0; group < GROUPS; group++) {
        printf("  %-12s", groups[group]);
        for (command = commands; command->name != NULL; command++)
            if (command->group == group)
                printf(" %s", command->name);
        putchar('\n');
    }
    print_options();
    puts("pactctl help COMMAND explains one command, and pactctl help all explains all.");
}

void print_all_help(void)
{
    puts(SYNOPSIS "\nCommands:");
    for (const struct command *command = commands; command->name != NULL; command++) {
        printf("  %s %s\n", command->name, command->arguments);
        print_indented(command->help, 6);
    }
    puts("  help [COMMAND | all]\n      Print an overview, the help of one command, or this list.");
    print_options();
}

/* Counts the letters that must be added, removed, replaced or swapped with their neighbour. */
static size_t edit_distance(const char *typed, const char *name)
{
    enum { LETTERS_MAX = 16 };
    size_t cost[LETTERS_MAX + 1][LETTERS_MAX + 1] = {{0}};
    const size_t rows = strnlen(typed, LETTERS_MAX), columns = strnlen(name, LETTERS_MAX);
    for (size_t i = 0; i <= rows; i++) {
        for (size_t j = 0; j <= columns; j++) {
            uint64_t least = i + j;
            if (i > 0 && j > 0)
                least = number_min(number_min(cost[i - 1][j], cost[i][j - 1]) + 1,
                                   cost[i - 1][j - 1] + (tolower((unsigned char)typed[i - 1]) != name[j - 1]));
            if (i > 1 && j > 1 && typed[i - 1] == name[j - 2] && typed[i - 2] == name[j - 1])
                least = number_min(least, cost[i - 2][j - 2] + 1);
            cost[i][j] = (size_t)least;
        }
    }
    return cost[rows][columns];
}

const struct command *find_command(const char *name)
{
    const char *nearest = "help";
    for (const struct command *command = commands; command->name != NULL; command++) {
        if (strcmp(command->name, name) == 0)
            return command;
        if (edit_distance(name, command->name) < edit_distance(name, nearest))
            nearest = command->name;
    }
    if (edit_distance(name, nearest) <= (strlen(name) + 1) / 3)
        usage("no command %s; did you mean %s?", name, nearest);
    else
        usage("no command %s; pactctl --help lists them", name);
    return NULL;
}
