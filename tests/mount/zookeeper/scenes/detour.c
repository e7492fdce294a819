/* detour.c - a library for LD_PRELOAD. A member reaches the others through its own relays at the address $DETOUR_HOST,
 * so that a scene can cut one member off in both directions. */
#include <arpa/inet.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

/* These are PEER and SECOND of ensembles.py, plus a member's id. */
static bool is_between_members(unsigned port)
{
    return port / 10 == 288 || port / 10 == 388;
}

int connect(int fd, const struct sockaddr *addr, socklen_t len)
{
    const char *host = getenv("DETOUR_HOST");
    if (host == NULL || addr->sa_family != AF_INET)
        return (int)syscall(SYS_connect, fd, addr, len);
    struct sockaddr_in to = *(const struct sockaddr_in *)addr;
    if (is_between_members(ntohs(to.sin_port)))
        inet_pton(AF_INET, host, &to.sin_addr);
    return (int)syscall(SYS_connect, fd, &to, sizeof to);
}
