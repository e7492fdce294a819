#include "fs/pactctl/tool/unreachable.h"

#include <sys/time.h>
#include <unistd.h>

#include "fs/pactctl/tool/pactctl.h"
#include "proto/net/address.h"
#include "proto/os/clock.h"

enum { PROBE_MS = 500 };

/* Returns 0 or an errno. */
static int try_connection(const struct address *address)
{
    const struct timeval patience = {.tv_usec = PROBE_MS * 1000L};
    const int fd = socket(address->at.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    const int error = connect(fd, (const struct sockaddr *)&address->at, address->len) == 0 ? 0 : errno;
    close(fd);
    return error;
}

const char *explain_unreachable(const char *servers)
{
    static char explanation[ADDRESS_BYTES + 256];
    char server[ADDRESS_BYTES];
    struct addresses found;
    snprintf(server, sizeof server, "%.*s", (int)strcspn(servers, ","), servers);
    if (address_resolve_until(server, clock_ms() + PROBE_MS, &found) != ERR_OK)
        return error_text(ERR_UNREACHABLE);
    const int error = try_connection(&found.list[0]);
    snprintf(explanation, sizeof explanation, "%s: %s %s", error_text(ERR_UNREACHABLE), server,
             error == 0 ? "accepts connections, but is another service or hangs; give the client port of pactd"
             : error == ECONNREFUSED ? "refuses connections; see whether pactd runs there, with this client port"
                                     : "does not answer; check the address and the firewalls");
    return explanation;
}
