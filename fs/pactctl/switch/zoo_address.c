#include "fs/pactctl/switch/zoo_address.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/errors.h"
#include "proto/net/address.h"

bool zoo_address_is_any_host(const char *host)
{
    return host[strspn(host, "[0:.]")] == '\0';
}

int zoo_address_probe(const struct zoo_address *port)
{
    struct address address;
    char text[ADDRESS_BYTES];
    snprintf(text, sizeof text, "%s:%u", *port->host != '\0' ? port->host : "0.0.0.0", port->port);
    if (port->port == 0 || address_resolve(text, &address) != ERR_OK)
        return 0;
    const int fd = socket(address.at.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno == EAFNOSUPPORT ? 0 : errno;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    const bool is_used = bind(fd, (const struct sockaddr *)&address.at, address.len) != 0 && errno == EADDRINUSE;
    close(fd);
    return is_used ? EADDRINUSE : 0;
}
