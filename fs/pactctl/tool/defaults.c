/* Finds the servers and the key if no option names them: first in the environment, then in /etc/pactfs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/text.h"
#include "replica/net/port.h"

#define SERVERS_FILE "/etc/pactfs/servers"
#define KEY_FILE     "/etc/pactfs/mount.key"

/* Joins the lines into one comma-separated list, in place. Lines that begin with # are comments. */
static void join_lines(char *text)
{
    char *to = text, *rest = NULL;
    for (char *line = strtok_r(text, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest)) {
        line += strspn(line, " \t");
        size_t len = strlen(line);
        if (len == 0 || *line == '#')
            continue;
        if (to != text)
            *to++ = ',';
        memmove(to, line, len);
        to += len;
    }
    *to = '\0';
}

/* Reads the file's list into tool->listed. */
static int read_servers(struct tool *tool, FILE *file)
{
    size_t len = fread(tool->listed, 1, sizeof tool->listed - 1, file);
    if (ferror(file))
        return fail("%s: %s", SERVERS_FILE, strerror(errno));
    if (len == sizeof tool->listed - 1)
        return fail("%s: the list of servers is too long", SERVERS_FILE);
    const char *wrong = text_clean(tool->listed, &len);
    if (wrong != NULL)
        return fail("%s: %s", SERVERS_FILE, wrong);
    join_lines(tool->listed);
    tool->servers = tool->listed;
    return *tool->listed != '\0' ? EXIT_DONE : fail("%s names no server", SERVERS_FILE);
}

int find_servers(struct tool *tool)
{
    if (tool->servers == NULL)
        tool->servers = getenv("PACTFS_SERVERS");
    if (tool->servers != NULL)
        return EXIT_DONE;
    FILE *file = fopen(SERVERS_FILE, "re");
    if (file == NULL) { /* A user who may not read the file gets the default. */
        tool->servers = DEFAULT_SERVERS;
        return EXIT_DONE;
    }
    int code = read_servers(tool, file);
    fclose(file);
    return code;
}

int find_key(struct tool *tool)
{
    char text[256] = "";
    const char *path = tool->key_path != NULL ? tool->key_path : getenv("PACTFS_KEY");
    tool->key_is_default = path == NULL && access(KEY_FILE, R_OK) == 0;
    if (tool->key_is_default)
        path = KEY_FILE;
    if (path == NULL || (*path == '\0' && tool->key_path == NULL))
        return EXIT_DONE;
    if (keys_read(path, &tool->keys, text, sizeof text) == ERR_OK) {
        tool->less_keys = tool->keys;
        tool->key_file = keys_come_as_replica(&tool->less_keys, &tool->keys) ? NULL : path;
        return EXIT_DONE;
    }
    tool->keys = (struct link_keys){0};
    if (tool->key_is_default) /* The replicas may not need a key, so an unusable default key is not an error. */
        return EXIT_DONE;
    fail("%s", text);
    return EXIT_USAGE;
}

bool drop_default_key(struct tool *tool)
{
    char servers[sizeof tool->address], *rest = NULL;
    if (tool->keys.name == KEY_OF_REPLICA) {
        tool->keys = tool->less_keys;
        return true;
    }
    if (!tool->key_is_default || !tool->keys.present)
        return false;
    memcpy(servers, tool->address, sizeof servers);
    for (char *server = strtok_r(servers, ",", &rest); server != NULL; server = strtok_r(NULL, ",", &rest))
        if (!address_is_loopback(server))
            return false;
    tool->key_file = NULL;
    tool->keys = (struct link_keys){0};
    return true;
}

const char *refusal_text(const struct tool *tool, int code)
{
    if (code == ERR_BAD_KEY && tool->key_is_default)
        return "the key does not match: " KEY_FILE;
    return client_ready_text(&tool->keys, code);
}
