/* Refuses an option of a command that is given with two values, of which the command could use only one. */
#include <assert.h>
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "fs/client/txn/operation.h"
#include "proto/base/memory.h"

enum { LONG_OPTIONS_MAX = 64 };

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
        if (c == '?' || optarg == NULL)
            continue;
        if (*value != NULL && strcmp(*value, optarg) != 0)
            wrong = refuse_repeat(words[0], c, index >= 0 ? options[index].name : NULL);
        *value = optarg;
    }
    optind = 0;
    return wrong;
}
