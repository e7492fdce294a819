/* Refuses an option of a command that is given with two values, of which the command could use only one. */
#include <assert.h>
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "fs/pactctl/tool/pactctl.h"

enum { LONG_OPTIONS_MAX = 64 };

static int refuse_repeat(const char *command, int letter, const char *name)
{
    return name != NULL ? usage("%s: --%s is given twice", command, name)
                        : usage("%s: -%c is given twice", command, letter);
}

int check_repeats(int count, char **words, const char *letters, const struct option *options)
{
    const char *of_letters[UCHAR_MAX + 1] = {0}, *of_names[LONG_OPTIONS_MAX] = {0};
    char all_letters[32];
    int code = EXIT_DONE;
    snprintf(all_letters, sizeof all_letters, "+%s", letters);
    optind = 0;
    for (int c, index = -1; code == EXIT_DONE && (c = getopt_long(count, words, all_letters, options, &index)) != -1;
         index = -1) {
        assert(index < LONG_OPTIONS_MAX);
        const char **value = index >= 0 ? &of_names[index] : &of_letters[(unsigned char)c];
        if (c == '?' || optarg == NULL)
            continue;
        if (*value != NULL && strcmp(*value, optarg) != 0)
            code = refuse_repeat(words[0], c, index >= 0 ? options[index].name : NULL);
        *value = optarg;
    }
    optind = 0;
    return code;
}
