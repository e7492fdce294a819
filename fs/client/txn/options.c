/* Reads the options of a command, and says why an option is refused. */
#include <assert.h>
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/client/txn/operation.h"
#include "proto/base/memory.h"

enum { LONG_OPTIONS_MAX = 64 };

#define MOMENT "a zxid, or a time such as -10m or 2026-12-24T18:00"

/* What each option with a value accepts. A row without a command applies to all commands. */
static const struct {
    const char *command, *option, *accepts;
} values[] = {
    {"create", "-t", "a duration, such as 30s"},
    {"create", "-o", "a process ID"},
    {NULL, "-t", "a duration from 1s to 300s"},
    {NULL, "-w", "a number of seconds"},
    {NULL, "-E", "an exit status from 0 to 255"},
    {NULL, "-d", "the data of the candidate"},
    {NULL, "-l", "the directory of ZooKeeper's logs"},
    {NULL, "-a", "a file with the credentials for ZooKeeper"},
    {NULL, "-s", "HOST:CLIENTPORT[,…] or embedded:DIR"},
    {NULL, "-k", "a key file"},
    {NULL, "--accept", "names of refusals, with commas"},
    {NULL, "--address", "HOST or HOST:PEERPORT:CLIENTPORT"},
    {NULL, "--after", "the file replica.key"},
    {NULL, "--as", "UID:GID as numbers"},
    {NULL, "--at", MOMENT},
    {NULL, "--before", "a zxid, as pactctl log prints it"},
    {NULL, "--config-dir", "a directory"},
    {NULL, "--data", "the data directory of a stopped replica"},
    {NULL, "--exclude", "a pattern, such as *.md or /tests"},
    {NULL, "--expires", "a duration, such as 1h"},
    {NULL, "--from", "a backup file"},
    {NULL, "--if-plan", "the 16 hexadecimal digits that -n has printed"},
    {NULL, "--if-version", "a version number of 0 or more"},
    {NULL, "--key", "a key file"},
    {NULL, "--key-out", "the name of a new file"},
    {NULL, "--metrics", "the name of a file"},
    {NULL, "--name", "the name of a host"},
    {NULL, "--replace", "the id of a replica"},
    {NULL, "--retain", "a number of at least 1"},
    {NULL, "--servers", "HOST:CLIENTPORT[,…] or embedded:DIR"},
    {NULL, "--settle", "MIN or MIN:MAX, in ascending order and up to a day, such as 1s:10s"},
    {NULL, "--since", MOMENT},
    {NULL, "--to", MOMENT},
    {NULL, "--undo", "[CLUSTER:]ZXID[,ZXID…] in ascending order, as log, apply or revert has printed them"},
    {NULL, "--unit", "the name of ZooKeeper's systemd unit"},
    {NULL, "--unseen", "a duration, such as 720h"},
    {NULL, "--without", "the id of a replica"},
    {"host", "--wait", "a duration, such as 2m"},
};

/* The arguments and the result of the last call of option_next. */
static struct {
    const char *word, *letters;
    const struct option *options;
    int result;
} last;

int option_next(int count, char **words, const char *letters, const struct option *options)
{
    static const struct option none[] = {{0}};
    const int at = optind > 0 ? optind : 1;
    last.word = at < count ? words[at] : "";
    last.letters = letters;
    last.options = options != NULL ? options : none;
    last.result = getopt_long(count, words, letters, last.options, NULL);
    return last.result;
}

static const char *accepted_by(const char *command, const char *option)
{
    for (size_t i = 0; i < sizeof values / sizeof *values; i++)
        if (strcmp(values[i].option, option) == 0 &&
            (values[i].command == NULL || (command != NULL && strcmp(values[i].command, command) == 0)))
            return values[i].accepts;
    return "a value";
}

static void print_refusal(FILE *to, const char *command)
{
    const int code = last.result == '?' ? optopt : last.result, len = (int)strcspn(last.word, "=");
    const bool is_long = strncmp(last.word, "--", 2) == 0;
    const struct option *option = last.options;
    while (is_long && option->name != NULL &&
           (option->val != code || strncmp(option->name, last.word + 2, (size_t)len - 2) != 0))
        option++;
    const bool is_known =
        is_long ? option->name != NULL : strchr("+:", code) == NULL && strchr(last.letters, code) != NULL;
    char *name = !is_long   ? mem_format("-%c", code)
                 : is_known ? mem_format("--%s", option->name)
                            : mem_format("%.*s", len, last.word);
    if (!is_known) {
        fprintf(to, "unknown option %s; pactctl help all lists the options", name);
    } else {
        fprintf(to, "%s takes %s", name,
                is_long && option->has_arg == no_argument ? "no value" : accepted_by(command, name));
        if (last.result != '?')
            fprintf(to, ", not \"%s\"", optarg);
    }
    free(name);
}

char *option_refusal(const char *command)
{
    char *text;
    size_t len;
    FILE *to = mem_check(open_memstream(&text, &len));
    if (command != NULL)
        fprintf(to, "%s: ", command);
    print_refusal(to, command);
    fclose(to);
    return mem_check(text);
}

static char *refuse_repeat(const char *command, int letter, const char *name)
{
    return name != NULL ? mem_format("%s: --%s is given twice", command, name)
                        : mem_format("%s: -%c is given twice", command, letter);
}

char *find_repeat(int count, char **words, const char *letters, const struct option *options)
{
    const char *of_letters[UCHAR_MAX + 1] = {0}, *of_names[LONG_OPTIONS_MAX] = {0};
    char all_letters[32];
    char *wrong = NULL;
    snprintf(all_letters, sizeof all_letters, "+%s", letters);
    optind = opterr = 0;
    for (int c, index = -1; wrong == NULL && (c = getopt_long(count, words, all_letters, options, &index)) != -1;
         index = -1) {
        assert(index < LONG_OPTIONS_MAX);
        const char **value = index >= 0 ? &of_names[index] : &of_letters[(unsigned char)c];
        if (c == '?' || optarg == NULL || (index >= 0 && strcmp(options[index].name, "exclude") == 0))
            continue;
        if (*value != NULL && strcmp(*value, optarg) != 0)
            wrong = refuse_repeat(words[0], c, index >= 0 ? options[index].name : NULL);
        *value = optarg;
    }
    optind = 0;
    return wrong;
}
