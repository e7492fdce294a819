#include "fs/pactctl/help.h"

#include <ctype.h>

#include "fs/options/option_help.h"
#include "fs/pactctl/command_line.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/help_text.h"

#define SYNOPSIS "usage: pactctl [-s SERVERS] [--key FILE] [--config-dir DIR] [--json] COMMAND …"

static void print_options(void)
{
    puts("\nOptions:");
    options_print(shared_options, 2, 0);
    puts("\nExit status: 0 on success, 1 on failure, 2 for an invalid command line.");
}

void print_overview(void)
{
    static const char *const groups[GROUPS] = {
        [GROUP_READ] = "Read",       [GROUP_WRITE] = "Write",         [GROUP_TREES] = "Whole trees",
        [GROUP_LOCKS] = "Locks",     [GROUP_HOSTS] = "Hosts",         [GROUP_KEYS] = "Keys",
        [GROUP_CLUSTER] = "Cluster", [GROUP_ZOOKEEPER] = "ZooKeeper", [GROUP_SHELL] = "Shell"};
    puts(SYNOPSIS);
    for (enum command_group group = GROUP_READ; group < GROUPS; group++) {
        printf("\n%s:\n", groups[group]);
        for (const struct command *command = commands; command->name != NULL; command++)
            if (command->group == group)
                printf("  %-15s %s\n", command->name, command->summary);
    }
    print_options();
    puts("pactctl help COMMAND explains one command, and pactctl help all explains all.");
}

/* Returns the command's name behind `prefix`, and the verb if there is one. The caller frees the text. */
static char *full_name(const char *prefix, const struct command *command, const struct command *verb)
{
    return verb != NULL ? mem_format("%s%s %s", prefix, command->name, verb->name)
                        : mem_format("%s%s", prefix, command->name);
}

/* Prints the usage behind `prefix`, and the description below the usage. */
static void print_entry(const char *prefix, const struct command *command, const struct command *verb, int indent)
{
    const struct command *topic = verb != NULL ? verb : command;
    /* If the details are a table with a gap of two blanks, the options continue its columns. */
    const char *gap = strstr(topic->details, "  ");
    char *name = full_name(prefix, command, verb), *arguments = options_usage(topic->options, topic->operands);
    help_print_usage(stdout, name, arguments);
    help_print(stdout, indent, topic->summary);
    help_print(stdout, indent, topic->details);
    options_print(topic->options, indent, gap != NULL ? (int)(gap - topic->details) : 0);
    free(arguments);
    free(name);
}

static void describe_in_list(const struct command *command, const struct command *verb)
{
    print_entry("  ", command, verb, 6);
}

static void describe_verbs(const struct command *command)
{
    for (const struct command *verb = command->verbs; verb->name != NULL; verb++)
        describe_in_list(command, verb);
}

void print_help(const struct command *command, const struct command *verb)
{
    print_entry("usage: pactctl [OPTION]… ", command, verb, 2);
    if (verb == NULL && command->verbs != NULL) {
        puts("\nVerbs:");
        describe_verbs(command);
    }
    char *name = full_name("  pactctl ", command, verb);
    puts("\nExample:");
    help_print_usage(stdout, name, verb != NULL ? verb->example : command->example);
    puts("\nFor the options that all commands take, see pactctl --help.");
    free(name);
}

void print_all_help(void)
{
    puts(SYNOPSIS "\n\nCommands:");
    for (const struct command *command = commands; command->name != NULL; command++) {
        if (command->verbs != NULL)
            describe_verbs(command);
        else
            describe_in_list(command, NULL);
    }
    puts("  help [COMMAND [VERB] | all]\n      Print an overview, the help of one command, or this list.");
    print_options();
}

/* Returns a text such as "add, remove or set", which the caller frees. */
static char *join_verbs(const struct command *verbs)
{
    char *text = mem_format("%s", verbs->name);
    for (const struct command *verb = verbs + 1; verb->name != NULL; verb++) {
        char *longer = mem_format("%s%s%s", text, verb[1].name != NULL ? ", " : " or ", verb->name);
        free(text);
        text = longer;
    }
    return text;
}

int refuse_arguments(const struct command *command, const struct command *verb)
{
    char *name = full_name("", command, verb);
    const struct command *topic = verb != NULL ? verb : command;
    char *arguments = topic->verbs != NULL ? join_verbs(topic->verbs) : options_usage(topic->options, topic->operands);
    usage("%s takes %s; see pactctl help %s", name, *arguments != '\0' ? arguments : "nothing", name);
    free(arguments);
    free(name);
    return EXIT_USAGE;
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
