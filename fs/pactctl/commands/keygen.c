/* keygen: makes the key files of an ensemble. */
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <sys/stat.h>

#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/tool/pactctl.h"

static json_t *key_path(const char *directory, const char *name)
{
    char path[LIMIT_PATH_BYTES];
    int len = snprintf(path, sizeof path, "%s/%s", directory, name);
    return json_text(path, len > 0 && (size_t)len < sizeof path ? (size_t)len : 0);
}

int command_keygen(struct tool *tool, int count, char **words)
{
    static const struct option options[] = {{"after", required_argument, NULL, 'a'}, {0}};
    char text[256] = "";
    const char *before = NULL;
    for (int c; (c = option_next(count, words, "+", options)) != -1; before = optarg)
        if (c == '?')
            return usage_if(option_refusal(words[0]));
    if (count - optind != 1)
        return WRONG_ARGUMENTS;
    const char *directory = words[optind];
    if (mkdir(directory, 0700) != 0 && errno != EEXIST)
        return fail("%s: %s", directory, strerror(errno));
    if ((before != NULL ? keys_generate_after(before, directory, text, sizeof text)
                        : keys_generate(directory, text, sizeof text)) != ERR_OK)
        return fail("%s", text);
    if (tool->json)
        json_print(json_pack("{s:o,s:o}", "replica_key", key_path(directory, "replica.key"), "mount_key",
                             key_path(directory, "mount.key")));
    else
        printf("%s/replica.key\n%s/mount.key\n", directory, directory);
    return EXIT_DONE;
}
