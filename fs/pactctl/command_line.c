#include "fs/pactctl/command_line.h"

#include <stdlib.h>
#include <string.h>

#include "fs/pactctl/command_table.h"

struct shared_values shared_values;

const struct option_row shared_options[] = {
    {"-s, --servers", OPTION_TEXT(shared_values.tool.servers, "SERVERS", "HOST:CLIENTPORT[,…] or embedded:DIR"),
     "HOST:CLIENTPORT[,…] or embedded:DIR; by default $PACTFS_SERVERS, /etc/pactfs/servers, or " DEFAULT_SERVERS},
    {"-k, --key", OPTION_TEXT(shared_values.tool.key_path, "FILE", "a key file"),
     "by default $PACTFS_KEY, or /etc/pactfs/mount.key"},
    {"--config-dir", OPTION_TEXT(shared_values.tool.config_dir, "DIR", "a directory"),
     "use DIR in place of " DEFAULT_CONFIG_DIR},
    {"-j, --json", OPTION_FLAG(shared_values.tool.json), "print JSON, one object per line"},
    {"-h, --help", OPTION_FLAG(shared_values.wants_help), "print this help"},
    {"-V, --version", OPTION_FLAG(shared_values.wants_version), "print the version"},
    {0},
};

static bool is_answered(void)
{
    return shared_values.wants_help || shared_values.wants_version;
}

static bool is_shared(const struct option_row *row)
{
    const struct option_row *shared = option_at(shared_options);
    while (shared != NULL && shared != row)
        shared = option_at(shared + 1);
    return shared != NULL;
}

/* The last value counts, so that a command line can override the options of an alias. */
static void store_shared(const struct option_row *row)
{
    const char *earlier = row->kind == OPTION_KIND_TEXT ? *(const char **)row->field : NULL;
    if (earlier != NULL && strcmp(earlier, optarg) != 0)
        fail("warning: %s is given twice, and only the last value counts: %s is ignored", option_long_name(row),
             earlier);
    option_store(row, optarg);
}

static void add_own_options(struct option_parser *parser, const struct command *command)
{
    option_parser_add(parser, command->options);
    for (const struct command *verb = command->verbs; verb != NULL && verb->name != NULL; verb++)
        option_parser_add(parser, verb->options);
}

/* An abbreviation that fits an option of any command is never a shared option, so that it has one meaning before and
 * after each command. */
static bool is_long_option_of_commands(const char *word)
{
    const size_t len = strcspn(word, "=");
    if (len <= 2 || strncmp(word, "--", 2) != 0)
        return false;
    const struct option_row *shared = option_find_long(shared_options, word);
    if (shared != NULL && strlen(option_long_name(shared)) == len)
        return false;
    for (const struct command *command = commands; command->name != NULL; command++) {
        if (option_find_long(command->options, word) != NULL)
            return true;
        for (const struct command *verb = command->verbs; verb != NULL && verb->name != NULL; verb++)
            if (option_find_long(verb->options, word) != NULL)
                return true;
    }
    return false;
}

int command_line_begin(int count, char **words)
{
    struct option_parser parser = {0};
    option_parser_add(&parser, shared_options);
    optind = 0;
    for (enum option_result result; !is_answered() && (result = option_read(&parser, count, words)) != OPTION_END;) {
        if (is_long_option_of_commands(parser.word))
            return usage("%s must follow the command that takes this option; see pactctl --help", parser.word);
        if (result == OPTION_REFUSED)
            return usage_if(option_refusal(&parser, NULL));
        store_shared(parser.row);
    }
    return EXIT_DONE;
}

/* Reads the option at words[1], which may combine several letters, and returns how many words it has. Sets *is_own if
 * the command must read or refuse the option. */
static int measure_option(const struct command *command, char **words, bool *is_own)
{
    struct option_parser parser = {0};
    add_own_options(&parser, command);
    if (!is_long_option_of_commands(words[1]))
        option_parser_add(&parser, shared_options);
    *is_own = false;
    optind = 0;
    do {
        if (option_read(&parser, words[2] != NULL ? 3 : 2, words) != OPTION_FOUND) {
            *is_own = true;
            return 1;
        }
        *is_own |= !is_shared(parser.row);
        if (!*is_own)
            store_shared(parser.row);
    } while (optind < 2 && !is_answered());
    return optind - 1;
}

static int count_operands(const struct command_line *line)
{
    return line->count - line->options_end;
}

static bool awaits_verb(const struct command_line *line)
{
    return line->command->verbs != NULL && line->verb == NULL && count_operands(line) == 0;
}

static void add_operand(struct command_line *line, char *word)
{
    if (awaits_verb(line)) {
        line->verb = find_verb(line->command, word);
        if (line->verb != NULL)
            return;
    }
    line->words[line->count++] = word;
}

static void add_option_word(struct command_line *line, char *word)
{
    char **operands = &line->words[line->options_end];
    memmove(operands + 1, operands, (size_t)count_operands(line) * sizeof *operands);
    *operands = word;
    line->options_end++;
    line->count++;
}

/* The word after the path is a value. Only after a relative path can it be a long option. */
static bool is_operand(const struct command_line *line, const char *word)
{
    if (word[0] != '-' || word[1] == '\0')
        return true;
    return has_operand(line->command, "VALUE") && count_operands(line) == 1 &&
           (*line->words[line->options_end] == '/' || word[1] != '-');
}

static bool takes_as_option(const struct command *command, const char *word)
{
    if (!command->has_dashed_operands)
        return command->options != NULL || command->verbs != NULL;
    const struct option_row *row = option_at(command->options);
    while (row != NULL && strcmp(row->names, word) != 0)
        row = option_at(row + 1);
    return row != NULL;
}

/* Sorts words[1], and its value if it has one. Returns the number of those words. */
static int sort_word(struct command_line *line, char **words)
{
    const struct command *command = line->command;
    if (is_operand(line, words[1])) {
        add_operand(line, words[1]);
        return 1;
    }
    bool is_own;
    const int taken = measure_option(command, words, &is_own);
    for (int i = 1; is_own && i <= taken; i++) {
        if (!takes_as_option(command, words[1]))
            add_operand(line, words[i]);
        else
            add_option_word(line, words[i]);
    }
    return taken;
}

struct command_line command_line_sort(const struct command *command, int count, char **words)
{
    /* The sorted words never overtake the unread ones, so one array has room for both. */
    struct command_line line = {.command = command, .words = words, .options_end = 1, .count = 1};
    const bool runs_command = has_operand(command, "PATH COMMAND");
    int i = 1;
    while (i < count && strcmp(words[i], "--") != 0 && !is_answered() && !(runs_command && count_operands(&line) > 0))
        i += sort_word(&line, &words[i - 1]);
    if (is_answered())
        return line;
    if (i < count && count_operands(&line) == 0 && !has_operand(command, "[-- COMMAND"))
        i++; /* This "--" only ends the options. */
    while (i < count)
        add_operand(&line, words[i++]);
    words[line.count] = NULL;
    return line;
}

int command_line_parse(const struct command_line *line)
{
    struct option_parser parser = {0};
    option_parser_add(&parser, (line->verb != NULL ? line->verb : line->command)->options);
    char *wrong = options_parse(&parser, line->options_end, line->words);
    if (wrong == NULL || line->verb == NULL || parser.row != NULL)
        return usage_if(wrong);
    /* An option of another verb is not called unknown. */
    free(wrong);
    add_own_options(&parser, line->command);
    wrong = options_parse(&parser, line->options_end, line->words);
    return wrong != NULL ? usage_if(wrong) : WRONG_ARGUMENTS;
}
