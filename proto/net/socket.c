#include "proto/net/socket.h"

#include <nanomsg/nn.h>
#include <nanomsg/pipeline.h>
#include <nanomsg/tcp.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>

#include "proto/net/nanomsg_guard.h"

enum {
    BUFFER_BYTES = 1024 * 1024, /* A member keeps the frames for which a socket has no room. */
    RECONNECT_MS = 10,
    IDLE_S = 30, /* so long without a sign of life, and the kernel asks for one */
    PROBES = 3,
};

int socket_failure(const char *what, int number, char *text, size_t text_len)
{
    snprintf(text, text_len, "%s: %s", what, nn_strerror(number));
    switch (number) {
    case EADDRINUSE:
        return ERR_BUSY;
    case EADDRNOTAVAIL:
    case ENODEV:
    case EINVAL:
    case ENAMETOOLONG:
        return ERR_INVALID;
    case EACCES:
    case EPERM:
        return ERR_ACCESS;
    case EMFILE:
    case ENFILE:
    case ENOMEM:
    case ENOBUFS:
    case EAGAIN:
        return ERR_TOO_MANY;
    default:
        return ERR_IO;
    }
}

void socket_keep_alive(int fd)
{
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){IDLE_S}, sizeof(int));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &(int){IDLE_S / PROBES}, sizeof(int));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &(int){PROBES}, sizeof(int));
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
}

static bool set(int socket, int level, int option, int value)
{
    return nn_setsockopt(socket, level, option, &value, sizeof value) == 0;
}

static int open_as(int protocol, int message_bytes_max, int *to, char *text, size_t text_len)
{
    const int socket = guard_open_socket(protocol);
    if (socket < 0)
        return socket_failure("cannot open a socket", nn_errno(), text, text_len);
    if (!set(socket, NN_SOL_SOCKET, protocol == NN_PUSH ? NN_SNDBUF : NN_RCVBUF, BUFFER_BYTES) ||
        !set(socket, NN_SOL_SOCKET, NN_RCVMAXSIZE, message_bytes_max) ||
        !set(socket, NN_SOL_SOCKET, NN_RECONNECT_IVL, RECONNECT_MS) || !set(socket, NN_TCP, NN_TCP_NODELAY, 1)) {
        const int err = socket_failure("cannot set up a socket", nn_errno(), text, text_len);
        guard_close_socket(socket);
        return err;
    }
    *to = socket;
    return ERR_OK;
}

int socket_open(int *to, char *text, size_t text_len)
{
    return open_as(NN_PUSH, 0, to, text, text_len);
}

int socket_open_pull(int message_bytes_max, int *to, char *text, size_t text_len)
{
    return open_as(NN_PULL, message_bytes_max, to, text, text_len);
}

void socket_close(int socket)
{
    guard_close_socket(socket);
}

/* nanomsg aborts on an IPv4 literal if it expects IPv6, and the other way round. */
static void choose_family(int socket, const struct address *address)
{
    set(socket, NN_SOL_SOCKET, NN_IPV4ONLY, address->at.ss_family != AF_INET6);
}

int socket_bind(int socket, const struct address *address, int *endpoint, char *text, size_t text_len)
{
    choose_family(socket, address);
    *endpoint = nn_bind(socket, address->url);
    return *endpoint >= 0 ? ERR_OK : socket_failure(address->url, nn_errno(), text, text_len);
}

int socket_connect(int socket, const struct address *address, int *endpoint, char *text, size_t text_len)
{
    choose_family(socket, address);
    *endpoint = nn_connect(socket, address->url);
    return *endpoint >= 0 ? ERR_OK : socket_failure(address->url, nn_errno(), text, text_len);
}

void socket_disconnect(int socket, int endpoint)
{
    nn_shutdown(socket, endpoint);
}

uint64_t socket_connections(int socket)
{
    return nn_get_statistic(socket, NN_STAT_ESTABLISHED_CONNECTIONS) +
           nn_get_statistic(socket, NN_STAT_BROKEN_CONNECTIONS);
}

bool socket_connected(int socket)
{
    return nn_get_statistic(socket, NN_STAT_CURRENT_CONNECTIONS) > 0;
}

uint64_t socket_refusals(int socket)
{
    return nn_get_statistic(socket, NN_STAT_CONNECT_ERRORS);
}

/* --- frames --- */

bool socket_push(int socket, const void *head, size_t head_len, const void *frame, size_t len)
{
    struct nn_iovec parts[] = {{(void *)(uintptr_t)head, head_len}, {(void *)(uintptr_t)frame, len}};
    const struct nn_msghdr header = {parts, 2, NULL, 0};
    return nn_sendmsg(socket, &header, NN_DONTWAIT) >= 0;
}

bool socket_can_push(int socket)
{
    struct nn_pollfd poll = {.fd = socket, .events = NN_POLLOUT};
    return nn_poll(&poll, 1, 0) == 1;
}
