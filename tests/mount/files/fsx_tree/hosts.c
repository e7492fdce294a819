#include "tests/mount/files/fsx_tree/hosts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/mount/files/fsx/journal.h"

enum { UNIQUE_BYTES = 8, WRITE_BITS = 16, TRIES = 50, DEFAULT_PATIENCE_S = 60 };

static char *const *host_roots;
static uint8_t buffer[UNIQUE_BYTES + (1 << WRITE_BITS)];

void hosts_begin(char *const roots[HOSTS])
{
    host_roots = roots;
}

const char *host_name(int host)
{
    return host == FULL ? "full" : "team";
}

int patience_ms(void)
{
    const char *seconds = getenv("PATIENCE");
    return 1000 * (seconds ? (int)strtol(seconds, NULL, 10) : DEFAULT_PATIENCE_S);
}

struct path host_path(int host, const char *format, ...)
{
    struct path path;
    va_list arguments;
    const int len = snprintf(path.text, sizeof path.text / 2, "%s/", host_roots[host]);
    expect("the root's path fits", 1, (size_t)len < sizeof path.text / 2);
    va_start(arguments, format);
    vsnprintf(path.text + len, sizeof path.text - (size_t)len, format, arguments);
    va_end(arguments);
    return path;
}

static const char *parent_of(int host, int directory)
{
    return host == TEAM || model_now()->inside[directory] ? "team" : "away";
}

struct path directory_path(int host, int directory)
{
    return host_path(host, "%s/d%d", parent_of(host, directory), directory);
}

struct path name_path(int host, int name, const char *token)
{
    const int directory = name / NAMES_EACH;
    return host_path(host, "%s/d%d/%sf%d", parent_of(host, directory), directory, token, name);
}

void host_sync(int host)
{
    if (model_is_current(host))
        return;
    tell("%s: sync", host_name(host));
    const int fd = open(host_roots[host], O_RDONLY | O_DIRECTORY);
    expect("open the root", 1, fd < 0 ? -1 : 1);
    expect("fsync of the root", 0, fsync(fd));
    close(fd);
    model_synced(host);
}

static int find_name(int host, bool used, bool free)
{
    for (int i = 0; i < TRIES; i++) {
        const int name = (int)chance(NAMES);
        if (model_sees(host, name / NAMES_EACH) && (model_file(host, name) ? used : free))
            return name;
    }
    return -1;
}

int some_name(int host)
{
    return find_name(host, true, true);
}

int some_used_name(int host)
{
    return find_name(host, true, false);
}

int some_free_name(int host)
{
    return find_name(host, false, true);
}

/* No two writes have the same bytes, so a content names its version. */
struct content write_some(int fd, struct content before)
{
    const size_t len = UNIQUE_BYTES + chance((size_t)1 << (1 + chance(WRITE_BITS)));
    for (size_t i = 0; i < len; i++)
        buffer[i] = i < UNIQUE_BYTES ? (uint8_t)chance(256) : (uint8_t)(buffer[i - UNIQUE_BYTES] + i / 256 + 1);
    tell("write %zu bytes", len);
    expect("write", (long)len, write(fd, buffer, len));
    return content_extend(before, buffer, len);
}

bool try_read_and_close(int fd, struct content *content)
{
    ssize_t len;
    *content = (struct content){0};
    while ((len = read(fd, buffer, sizeof buffer)) > 0)
        *content = content_extend(*content, buffer, (size_t)len);
    const int error = errno;
    close(fd);
    errno = error;
    return len == 0;
}

struct content read_and_close(int fd)
{
    struct content content;
    expect("read", 0, try_read_and_close(fd, &content) ? 0 : -1);
    return content;
}
