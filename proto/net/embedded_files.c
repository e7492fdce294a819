#include "proto/net/embedded_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/os/replace_file.h"

int embedded_failure(char *text, size_t text_len, const char *path)
{
    snprintf(text, text_len, "%s: %s", path, strerror(errno));
    return errno == EACCES || errno == EPERM || errno == EROFS ? ERR_ACCESS : errno == ENOSPC ? ERR_NO_SPACE : ERR_IO;
}

int embedded_path(char *path, size_t path_len, const char *directory, const char *name, char *text, size_t text_len)
{
    if ((size_t)snprintf(path, path_len, "%s/%s", directory, name) < path_len)
        return ERR_OK;
    return error_say(ERR_NAME_TOO_LONG, text, text_len, "the path is too long: %s", directory);
}

int embedded_read_keys(const char *directory, const char *name, struct link_keys *keys, char *text, size_t text_len)
{
    char path[PATH_MAX];
    int code = embedded_path(path, sizeof path, directory, name, text, text_len);
    if (code != ERR_OK)
        return code;
    if (access(path, F_OK) != 0 && errno == ENOENT)
        code = keys_generate(directory, text, text_len);
    return code == ERR_OK ? keys_read(path, keys, text, text_len) : code;
}

static bool says(const char *path, const char *line)
{
    char there[64] = "";
    FILE *file = fopen(path, "re");
    bool same = file && fgets(there, sizeof there, file) && !strcmp(there, line);
    if (file)
        fclose(file);
    return same;
}

/* Replaces the file atomically, since other processes may read it at any time. After a kill the file usually has the
 * line already, and skipping the write saves a sync. */
static int write_line(const char *directory, const char *name, const char *line, char *text, size_t text_len)
{
    char path[PATH_MAX], fresh[PATH_MAX + 4];
    int code = embedded_path(path, sizeof path, directory, name, text, text_len);
    if (code != ERR_OK || says(path, line))
        return code;
    snprintf(fresh, sizeof fresh, "%s.new", path);
    int fd = open(fresh, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (fd < 0)
        return embedded_failure(text, text_len, fresh);
    ssize_t len = (ssize_t)strlen(line);
    errno = ENOSPC; /* A short write sets no errno. */
    const int error = write(fd, line, (size_t)len) == len ? replace_with(fd, AT_FDCWD, fresh, path) : errno;
    close(fd);
    errno = error;
    return error == 0 ? ERR_OK : embedded_failure(text, text_len, path);
}

int embedded_write_address(const char *directory, uint16_t port, char *text, size_t text_len)
{
    char line[32];
    snprintf(line, sizeof line, "%u\n", port);
    int code = write_line(directory, "port", line, text, text_len);
    snprintf(line, sizeof line, "127.0.0.1:%u\n", port);
    return code == ERR_OK ? write_line(directory, "address", line, text, text_len) : code;
}

void embedded_remove_address(const char *directory)
{
    char path[PATH_MAX], text[64];
    if (embedded_path(path, sizeof path, directory, "address", text, sizeof text) == ERR_OK)
        unlink(path);
}

int embedded_find(const char *directory, char *address, size_t address_len, struct link_keys *keys, char *text,
                  size_t text_len)
{
    char path[PATH_MAX], line[64] = "";
    int code = embedded_path(path, sizeof path, directory, "address", text, text_len);
    if (code != ERR_OK)
        return code;
    FILE *file = fopen(path, "re");
    if (!file && errno == ENOENT)
        return error_say(ERR_NO_NODE, text, text_len, "no replica runs in %s", directory);
    if (!file)
        return embedded_failure(text, text_len, path);
    bool whole = fgets(line, sizeof line, file) && strchr(line, '\n');
    fclose(file);
    line[strcspn(line, "\n")] = '\0';
    if (!whole || strlen(line) >= address_len)
        return error_say(ERR_BAD_FORMAT, text, text_len, "%s does not contain an address", path);
    memcpy(address, line, strlen(line) + 1);
    code = embedded_path(path, sizeof path, directory, "mount.key", text, text_len);
    return code == ERR_OK ? keys_read(path, keys, text, text_len) : code;
}

static bool is_free(uint16_t port)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int yes = 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool bound = fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
                 bind(fd, (const struct sockaddr *)&address, sizeof address) == 0;
    if (fd >= 0)
        close(fd);
    return bound;
}

uint16_t embedded_previous_port(const char *directory)
{
    char path[PATH_MAX], text[64];
    unsigned port = 0;
    if (embedded_path(path, sizeof path, directory, "port", text, sizeof text) != ERR_OK)
        return 0;
    FILE *file = fopen(path, "re");
    bool read = file && fscanf(file, "%5u", &port) == 1 && port <= UINT16_MAX;
    if (file)
        fclose(file);
    return read && is_free((uint16_t)port) ? (uint16_t)port : 0;
}
