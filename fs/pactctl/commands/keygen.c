/* keygen: makes the key files of an ensemble. */
#include <errno.h>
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

static const char *earlier_key;

const struct option_row keygen_options[] = {
    {"--after", OPTION_TEXT(earlier_key, "FILE", "the file replica.key"),
     "create successors of the replica.key in FILE, which stays valid"},
    {0},
};

int command_keygen(struct tool *tool, char **words)
{
    char text[256] = "";
    const char *directory = words[0];
    if (mkdir(directory, 0700) != 0 && errno != EEXIST)
        return fail("%s: %s", directory, strerror(errno));
    if ((earlier_key != NULL ? keys_generate_after(earlier_key, directory, text, sizeof text)
                             : keys_generate(directory, text, sizeof text)) != ERR_OK)
        return fail("%s", text);
    if (tool->json)
        json_print(json_pack("{s:o,s:o}", "replica_key", key_path(directory, "replica.key"), "mount_key",
                             key_path(directory, "mount.key")));
    else
        printf("%s/replica.key\n%s/mount.key\n", directory, directory);
    return EXIT_DONE;
}
