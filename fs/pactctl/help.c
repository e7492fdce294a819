#include "fs/pactctl/help.h"

#include <ctype.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/help_text.h"

#define SYNOPSIS "usage: pactctl [-s SERVERS] [--key FILE] [--config-dir DIR] [--json] COMMAND …"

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

void print_overview(void)
{
    static const char *const groups[GROUPS] = {
        [GROUP_READ] = "Read",       [GROUP_WRITE] = "Write",         [GROUP_TREES] = "Whole trees",
        [GROUP_LOCKS] = "Locks",     [GROUP_HOSTS] = "Hosts",         [GROUP_KEYS] = "Keys",
        [GROUP_CLUSTER] = "Cluster", [GROUP_ZOOKEEPER] = "ZooKeeper", [GROUP_SHELL] = "Shell"};
    puts(SYNOPSIS);
    for (enum command_group group = 0; group < GROUPS; group++) {
        printf("\n%s:\n", groups[group]);
        for (const struct command *command = commands; command->run != NULL; command++)
            if (command->group == group)
                printf("  %-15s %s\n", command->help.name, command->help.summary);
    }
    print_options();
    puts("pactctl help COMMAND explains one command, and pactctl help all explains all.");
}

/* Returns the command's name behind `prefix`, and the verb if there is one. The caller frees the text. */
static char *full_name(const char *prefix, const struct command *command, const struct command_help *verb)
{
    return verb != NULL ? mem_format("%s%s %s", prefix, command->help.name, verb->name)
                        : mem_format("%s%s", prefix, command->help.name);
}

static const struct command_help *help_of(const struct command *command, const struct command_help *verb)
{
    return verb != NULL ? verb : &command->help;
}

/* Prints the usage behind `prefix`, and the description below the usage. */
static void print_entry(const char *prefix, const struct command *command, const struct command_help *verb, int indent)
{
    const struct command_help *help = help_of(command, verb);
    char *name = full_name(prefix, command, verb);
    help_print_usage(stdout, name, help->arguments);
    help_print(stdout, indent, help->summary);
    help_print(stdout, indent, help->details);
    free(name);
}

static void describe_in_list(const struct command *command, const struct command_help *verb)
{
    print_entry("  ", command, verb, 6);
}

static void describe_verbs(const struct command *command)
{
    for (const struct command_help *verb = command->verbs; verb->name != NULL; verb++)
        describe_in_list(command, verb);
}

void print_help(const struct command *command, const struct command_help *verb)
{
    print_entry("usage: pactctl [OPTION]… ", command, verb, 2);
    if (verb == NULL && command->verbs != NULL) {
        puts("\nVerbs:");
        describe_verbs(command);
    }
    char *name = full_name("  pactctl ", command, verb);
    puts("\nExample:");
    help_print_usage(stdout, name, help_of(command, verb)->example);
    puts("\nFor the options that all commands take, see pactctl --help.");
    free(name);
}

void print_all_help(void)
{
    puts(SYNOPSIS "\n\nCommands:");
    for (const struct command *command = commands; command->run != NULL; command++) {
        if (command->verbs != NULL)
            describe_verbs(command);
        else
            describe_in_list(command, NULL);
    }
    puts("  help [COMMAND [VERB] | all]\n      Print an overview, the help of one command, or this list.");
    print_options();
}

/* Returns a text such as "add, remove or set", which the caller frees. */
static char *join_verbs(const struct command_help *verbs)
{
    char *text = mem_format("%s", verbs->name);
    for (const struct command_help *verb = verbs + 1; verb->name != NULL; verb++) {
        char *longer = mem_format("%s%s%s", text, verb[1].name != NULL ? ", " : " or ", verb->name);
        free(text);
        text = longer;
    }
    return text;
}

int refuse_arguments(const struct command *command, const struct command_help *verb)
{
    char *name = full_name("", command, verb);
    char *verbs = verb == NULL && command->verbs != NULL ? join_verbs(command->verbs) : NULL;
    const char *arguments = verbs != NULL ? verbs : help_of(command, verb)->arguments;
    usage("%s takes %s; see pactctl help %s", name, *arguments != '\0' ? arguments : "nothing", name);
    free(verbs);
    free(name);
    return EXIT_USAGE;
}

const struct command_help *find_verb(const struct command *command, const char *name)
{
    for (const struct command_help *verb = command->verbs; verb != NULL && verb->name != NULL; verb++)
        if (name != NULL && strcmp(verb->name, name) == 0)
            return verb;
    return NULL;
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
    for (const struct command *command = commands; command->run != NULL; command++) {
        if (strcmp(command->help.name, name) == 0)
            return command;
        if (edit_distance(name, command->help.name) < edit_distance(name, nearest))
            nearest = command->help.name;
    }
    if (edit_distance(name, nearest) <= (strlen(name) + 1) / 3)
        usage("no command %s; did you mean %s?", name, nearest);
    else
        usage("no command %s; pactctl --help lists them", name);
    return NULL;
}
