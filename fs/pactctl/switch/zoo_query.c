#include "fs/pactctl/switch/zoo_query.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <unistd.h>

#include "proto/base/errors.h"
#include "proto/net/address.h"

#define VERSION_LABEL "Zookeeper version: "
#define ZXID_LABEL    "\nZxid: "

enum { TIMEOUT_SECONDS = 1, ANSWER_BYTES = 2048 };

/* Returns a socket, or -1. Linux takes the address of all interfaces for that of this host. */
static int connect_to_port(const struct zoo_address *port)
{
    const struct timeval timeout = {.tv_sec = TIMEOUT_SECONDS};
    struct addresses addresses;
    char text[ADDRESS_BYTES];
    snprintf(text, sizeof text, "%s:%u", *port->host != '\0' ? port->host : "127.0.0.1", port->port);
    if (port->port == 0 || address_resolve_all(text, &addresses) != ERR_OK)
        return -1;
    for (const struct address *address = addresses.list; address < addresses.list + addresses.count; address++) {
        const int fd = socket(address->at.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd < 0)
            continue;
        if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
            setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
            connect(fd, (const struct sockaddr *)&address->at, address->len) == 0)
            return fd;
        close(fd);
    }
    return -1;
}

bool zoo_query_connects(const struct zoo_address *address)
{
    const int fd = connect_to_port(address);
    if (fd >= 0)
        close(fd);
    return fd >= 0;
}

static bool names_3_10_or_later(const char *text)
{
    char *end;
    const char *line = strstr(text, VERSION_LABEL);
    if (line == NULL)
        return false;
    const unsigned long major = strtoul(line + strlen(VERSION_LABEL), &end, 10);
    return major > 3 || (major == 3 && *end == '.' && strtoul(end + 1, NULL, 10) >= 10);
}

bool zoo_query_serves(const struct zoo_address *address, struct zoo_answer *answer)
{
    static const char word[] = "srvr";
    char text[ANSWER_BYTES] = "";
    const int fd = connect_to_port(address);
    if (fd < 0)
        return false;
    const bool is_answered =
        send(fd, word, strlen(word), MSG_NOSIGNAL) > 0 && recv(fd, text, sizeof text - 1, MSG_WAITALL) > 0;
    close(fd);
    const char *line = strstr(text, ZXID_LABEL);
    if (!is_answered || line == NULL || strstr(text, "Mode: read-only") != NULL || strstr(text, "-pactfs") != NULL)
        return false;
    *answer = (struct zoo_answer){strtoull(line + strlen(ZXID_LABEL), NULL, 16), names_3_10_or_later(text)};
    return true;
}
