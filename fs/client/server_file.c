#include "fs/client/server_file.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "fs/client/servers.h"
#include "proto/base/errors.h"
#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"
#include "proto/os/draft_file.h"

static const char marker[] = "# pactfs rewrites this file when the members change. Delete this line to stop that.\n";

/* Takes the next line out of *rest, and returns its addresses without blanks, a comment and a last comma. */
static char *take_addresses(char **rest)
{
    char *line = strsep(rest, "\n");
    line[strcspn(line, "#")] = '\0';
    text_tighten(line, ",");
    const size_t len = strlen(line);
    if (len > 0 && line[len - 1] == ',')
        line[len - 1] = '\0';
    return line;
}

/* Joins the lines into one comma-separated list, in place. */
static void join_lines(char *text)
{
    char *to = text, *rest = text;
    do {
        const char *line = take_addresses(&rest);
        const size_t len = strlen(line);
        if (len > 0 && to != text)
            *to++ = ',';
        memmove(to, line, len);
        to += len;
    } while (rest != NULL);
    *to = '\0';
}

static int read_content(const char *path, char *content, size_t cap, char *text, size_t text_len)
{
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return error_say(ERR_NO_NODE, text, text_len, "%s: %s", path, strerror(errno));
    size_t len = fread(content, 1, cap - 1, file);
    const int error = ferror(file) ? errno : 0;
    fclose(file);
    if (error != 0)
        return error_say(ERR_IO, text, text_len, "%s: %s", path, strerror(error));
    const char *wrong = len == cap - 1 ? "the list of servers is too long" : text_clean(content, &len);
    return wrong == NULL ? ERR_OK : error_say(ERR_INVALID, text, text_len, "%s: %s", path, wrong);
}

int server_file_read(const char *path, char *list, size_t cap, char *text, size_t text_len)
{
    const int code = read_content(path, list, cap, text, text_len);
    if (code != ERR_OK)
        return code;
    join_lines(list);
    return *list != '\0' ? ERR_OK : error_say(ERR_INVALID, text, text_len, "%s names no server", path);
}

int server_file_check(const char *path, char *text, size_t text_len)
{
    char content[SERVERS_TEXT_BYTES], reason[2 * SERVER_ADDRESS_BYTES];
    struct servers servers;
    size_t count = 0;
    const int code = read_content(path, content, sizeof content, text, text_len);
    char *rest = code == ERR_OK ? content : NULL;
    for (size_t number = 1; rest != NULL; number++) {
        const char *line = take_addresses(&rest);
        if (*line == '\0')
            continue;
        if (servers_read(&servers, line, 0, reason, sizeof reason) != ERR_OK)
            return error_say(ERR_INVALID, text, text_len, "%s:%zu: %s", path, number, reason);
        count += servers.count;
        if (count > LIMIT_SERVERS)
            return error_say(ERR_INVALID, text, text_len, "%s:%zu: more than %u servers", path, number, LIMIT_SERVERS);
    }
    return code;
}

char *server_file_format(const char *list)
{
    char *content = mem_format("%s%s\n", marker, list);
    for (char *comma = content + strlen(marker); (comma = strchr(comma, ',')) != NULL;)
        *comma = '\n';
    return content;
}

int server_file_update(const char *path, const char *list, char *text, size_t text_len)
{
    char old[LIMIT_ENSEMBLE_BYTES] = "";
    if (*list == '\0' || read_content(path, old, sizeof old, text, text_len) != ERR_OK ||
        strncmp(old, marker, strlen(marker)) != 0)
        return ERR_OK;
    char *content = server_file_format(list);
    struct stat file;
    int error = 0;
    if (strcmp(old, content) != 0)
        error = stat(path, &file) == 0 ? draft_file_write(path, content, file.st_mode & ACCESSPERMS, DRAFT_REPLACES)
                                       : errno;
    free(content);
    return error == 0 ? ERR_OK : error_say(ERR_IO, text, text_len, "cannot update %s: %s", path, strerror(error));
}
