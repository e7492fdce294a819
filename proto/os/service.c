#include "proto/os/service.h"

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <syslog.h>
#include <unistd.h>

static bool variable_is(const char *name, const char *expected)
{
    const char *value = getenv(name);
    return value && strcmp(value, expected) == 0;
}

bool service_is_main(void)
{
    char pid[24];
    snprintf(pid, sizeof pid, "%jd", (intmax_t)getpid());
    return getenv("NOTIFY_SOCKET") && variable_is("SYSTEMD_EXEC_PID", pid);
}

void service_notify(const char *text)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const char *name = getenv("NOTIFY_SOCKET");
    if (!name || (*name != '/' && *name != '@') || strlen(name) >= sizeof address.sun_path)
        return;
    memcpy(address.sun_path, name, strlen(name));
    if (*name == '@') /* The name is in the abstract namespace. */
        address.sun_path[0] = '\0';
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return;
    const socklen_t len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(name));
    sendto(fd, text, strlen(text), MSG_NOSIGNAL, (const struct sockaddr *)&address, len);
    close(fd);
}

/* The variable alone is not enough, because a service's script may have redirected standard error. */
static bool stderr_is_journal(void)
{
    struct stat stream;
    char identity[48];
    if (!getenv("JOURNAL_STREAM") || fstat(STDERR_FILENO, &stream) != 0)
        return false;
    snprintf(identity, sizeof identity, "%ju:%ju", (uintmax_t)stream.st_dev, (uintmax_t)stream.st_ino);
    return variable_is("JOURNAL_STREAM", identity);
}

const char *service_log_prefix(int level)
{
    static const char prefixes[][4] = {"<0>", "<1>", "<2>", "<3>", "<4>", "<5>", "<6>", "<7>"};
    return stderr_is_journal() ? prefixes[LOG_PRI(level)] : "";
}
