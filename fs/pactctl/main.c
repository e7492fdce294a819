/* pactctl - the tool for people and scripts. */
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/help.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/os/descriptors.h"
#include "proto/os/signals.h"

static const char default_config_dir[] = DEFAULT_CONFIG_DIR;

#define LETTERS "s:k:jhV"
enum {
    OF_COMMANDS = 1, /* a long option that one of the commands reads */
    CONFIG_DIR,
};
static const struct option options[] = {
    {"servers", required_argument, NULL, 's'},
    {"key", required_argument, NULL, 'k'},
    {"config-dir", required_argument, NULL, CONFIG_DIR},
    {"json", no_argument, NULL, 'j'},
    {"help", no_argument, NULL, 'h'},
    {"version", no_argument, NULL, 'V'},
    {"if-version", required_argument, NULL, OF_COMMANDS},
    {"after", required_argument, NULL, OF_COMMANDS},
    {"check", no_argument, NULL, OF_COMMANDS},
    {"latest", no_argument, NULL, OF_COMMANDS},
    {"stale", no_argument, NULL, OF_COMMANDS},
    {"as", required_argument, NULL, OF_COMMANDS},
    {"key-out", required_argument, NULL, OF_COMMANDS},
    {"end-old", no_argument, NULL, OF_COMMANDS},
    {"observer", no_argument, NULL, OF_COMMANDS},
    {"at", required_argument, NULL, OF_COMMANDS},
    {"since", required_argument, NULL, OF_COMMANDS},
    {"follow", no_argument, NULL, OF_COMMANDS},
    {"from", required_argument, NULL, OF_COMMANDS},
    {"again", no_argument, NULL, OF_COMMANDS},
    {"delete-data", no_argument, NULL, OF_COMMANDS},
    {"no-start", no_argument, NULL, OF_COMMANDS},
    {"address", required_argument, NULL, OF_COMMANDS},
    {"replica", no_argument, NULL, OF_COMMANDS},
    {"replace", required_argument, NULL, OF_COMMANDS},
    {"strict", no_argument, NULL, OF_COMMANDS},
    {"grant", no_argument, NULL, OF_COMMANDS},
    {"once", no_argument, NULL, OF_COMMANDS},
    {"expires", required_argument, NULL, OF_COMMANDS},
    {"name", required_argument, NULL, OF_COMMANDS},
    {"self", no_argument, NULL, OF_COMMANDS},
    {"force", no_argument, NULL, OF_COMMANDS},
    {"old", no_argument, NULL, OF_COMMANDS},
    {"unseen", required_argument, NULL, OF_COMMANDS},
    {"wait", required_argument, NULL, OF_COMMANDS},
    {"delete", no_argument, NULL, OF_COMMANDS},
    {"steps", no_argument, NULL, OF_COMMANDS},
    {"to", required_argument, NULL, OF_COMMANDS},
    {"retain", required_argument, NULL, OF_COMMANDS},
    {"undo", required_argument, NULL, OF_COMMANDS},
    {"exclude", required_argument, NULL, OF_COMMANDS},
    {"exit-code", no_argument, NULL, OF_COMMANDS},
    {"show-private", no_argument, NULL, OF_COMMANDS},
    {"if-plan", required_argument, NULL, OF_COMMANDS},
    {"anew", no_argument, NULL, OF_COMMANDS},
    {"accept", required_argument, NULL, OF_COMMANDS},
    {"unit", required_argument, NULL, OF_COMMANDS},
    {"settle", required_argument, NULL, OF_COMMANDS},
    {"metrics", required_argument, NULL, OF_COMMANDS},
    {"data", required_argument, NULL, OF_COMMANDS},
    {"before", required_argument, NULL, OF_COMMANDS},
    {"without", required_argument, NULL, OF_COMMANDS},
    {0},
};

/* The last value counts, so that a command line can override the options of an alias. */
static void take_value(const char **field, const char *unset, const char *name)
{
    if (*field != unset && strcmp(*field, optarg) != 0)
        fail("warning: --%s is given twice, and only the last value counts: %s is ignored", name, *field);
    *field = optarg;
}

/* What the command line has named so far. */
struct choice {
    const struct command *command;
    const struct command_help *verb;
};

/* Returns true if the option, such as --help, leaves nothing more to do. */
static bool take_option(struct tool *tool, const struct choice *choice, int c)
{
    switch (c) {
    case 's':
        take_value(&tool->servers, NULL, "servers");
        return false;
    case 'k':
        take_value(&tool->key_path, NULL, "key");
        return false;
    case CONFIG_DIR:
        take_value(&tool->config_dir, default_config_dir, "config-dir");
        return false;
    case 'j':
        tool->json = true;
        return false;
    case 'h':
        if (choice->command != NULL)
            print_help(choice->command, choice->verb);
        else
            print_overview();
        return true;
    default:
        puts("pactctl " PACT_VERSION);
        return true;
    }
}

/* Reads the option at words[0], which may combine several letters, and returns how many words it has. Sets *own if the
 * command must read or refuse the option. Sets *done if nothing more is left to do. */
static int read_option(struct tool *tool, const struct choice *choice, char **words, bool *own, bool *done)
{
    const struct command *command = choice->command;
    static char program[] = "pactctl";
    char letters[32], *next[] = {program, words[0], words[1], NULL};
    snprintf(letters, sizeof letters, "+%s" LETTERS, command->letters);
    *own = false;
    optind = 0;
    do {
        int c = getopt_long(words[1] != NULL ? 3 : 2, next, letters, options, NULL);
        *own |= c == '?' || c == OF_COMMANDS || strchr(command->letters, c) != NULL;
        if (c == '?')
            return 1;
        if (!*own && take_option(tool, choice, c))
            *done = true;
    } while (optind < 2 && !*done);
    return optind - 1;
}

/* Moves the command's own options before its arguments, and takes out the options that all commands share. A value, a
 * command to run and the words after "--" are never options. Sets the verb. Returns true if nothing is left to do. */
static bool arrange_words(struct tool *tool, struct choice *choice, int *count, char **words)
{
    const struct command *command = choice->command;
    bool takes_value = strstr(command->help.arguments, "VALUE") != NULL, own, done = false;
    bool takes_command = strstr(command->help.arguments, "PATH COMMAND") != NULL;
    int options_end = 1, end = 1, i = 1;
    while (i < *count && strcmp(words[i], "--") != 0 && !done && !(takes_command && end > options_end)) {
        bool is_long = strncmp(words[i], "--", 2) == 0;
        bool is_value = takes_value && end == options_end + 1 && (*words[options_end] == '/' || !is_long);
        if (is_value || words[i][0] != '-' || words[i][1] == '\0') {
            if (end == options_end)
                choice->verb = find_verb(command, words[i]);
            words[end++] = words[i++];
            continue;
        }
        char *option[] = {words[i], words[i + 1]};
        int taken = read_option(tool, choice, &words[i], &own, &done);
        i += taken;
        if (!own)
            continue;
        memmove(&words[options_end + taken], &words[options_end], (size_t)(end - options_end) * sizeof *words);
        memcpy(&words[options_end], option, (size_t)taken * sizeof *words);
        options_end += taken;
        end += taken;
    }
    if (end == options_end && i < *count)
        choice->verb = find_verb(command, words[i + 1]); /* The verb follows "--". */
    while (i < *count)
        words[end++] = words[i++];
    words[end] = NULL;
    *count = end;
    return done;
}

/* The exit code, once all that was printed has gone out. */
static int finish_command(int code)
{
    return fflush(stdout) != 0 || ferror(stdout) ? fail("cannot write the output") : code;
}

static int command_help(int count, char **words)
{
    if (count > 1 && strcmp(words[1], "all") == 0) {
        print_all_help();
        return finish_command(EXIT_DONE);
    }
    if (count == 1 || strcmp(words[1], "help") == 0) {
        print_overview();
        return finish_command(EXIT_DONE);
    }
    const struct command *command = find_command(words[1]);
    if (command == NULL)
        return EXIT_USAGE;
    print_help(command, find_verb(command, words[2]));
    return finish_command(EXIT_DONE);
}

static int run_command(struct tool *tool, int count, char **words)
{
    if (strcmp(words[0], "help") == 0)
        return command_help(count, words);
    const struct command *command = find_command(words[0]);
    if (command == NULL)
        return EXIT_USAGE;
    struct choice choice = {.command = command};
    if (arrange_words(tool, &choice, &count, words))
        return finish_command(EXIT_DONE);
    if (command->verbs != NULL && choice.verb == NULL)
        return refuse_arguments(command, NULL);
    if (usage_if(find_repeat(count, words, command->letters, options)) != EXIT_DONE)
        return EXIT_USAGE;
    int code = command->run(tool, count, words);
    tool_close(tool);
    return finish_command(code == WRONG_ARGUMENTS ? refuse_arguments(command, choice.verb) : code);
}

int main(int argc, char **argv)
{
    struct tool tool = {.config_dir = default_config_dir};
    opterr = 0;
    descriptors_fill_standard();
    signals_mask_end(SIG_UNBLOCK);
    for (int c; (c = option_next(argc, argv, "+" LETTERS, options)) != -1;) {
        if (c == '?')
            return usage_if(option_refusal(NULL));
        if (c == OF_COMMANDS)
            return usage("%s must follow the command that takes this option; see pactctl --help",
                         argv[optind - (optarg == argv[optind - 1] ? 2 : 1)]);
        if (take_option(&tool, &(struct choice){0}, c))
            return finish_command(EXIT_DONE);
    }
    if (optind == argc)
        return usage("which command? See pactctl --help");
    return run_command(&tool, argc - optind, argv + optind);
}
