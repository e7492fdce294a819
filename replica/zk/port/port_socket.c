#include "replica/zk/port/port_socket.h"

#include <linux/sockios.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "replica/zk/port/port.h"

static int descriptor_of(const uv_tcp_t *socket)
{
    int fd = -1;
    uv_fileno((const uv_handle_t *)socket, &fd);
    return fd;
}

bool port_socket_watch(int set, const uv_tcp_t *socket)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = socket->data};
    return epoll_ctl(set, EPOLL_CTL_ADD, descriptor_of(socket), &event) == 0;
}

void port_socket_unwatch(int set, const uv_tcp_t *socket)
{
    epoll_ctl(set, EPOLL_CTL_DEL, descriptor_of(socket), NULL);
}

size_t port_socket_find_readable(int set, void **data)
{
    struct epoll_event ready[PORT_TURN_READS];
    const int count = epoll_wait(set, ready, PORT_TURN_READS, 0);
    for (int i = 0; i < count; i++)
        data[i] = ready[i].data.ptr;
    return count > 0 ? (size_t)count : 0;
}

ssize_t port_socket_read(const uv_tcp_t *socket, void *to, size_t len)
{
    return read(descriptor_of(socket), to, len);
}

static size_t count_queued(const uv_tcp_t *socket, unsigned long queue)
{
    int bytes = 0;
    return ioctl(descriptor_of(socket), queue, &bytes) == 0 ? (size_t)bytes : 0;
}

bool port_socket_has_input(const uv_tcp_t *socket)
{
    return count_queued(socket, SIOCINQ) > 0;
}

size_t port_socket_unacknowledged(const uv_tcp_t *socket)
{
    return count_queued(socket, SIOCOUTQ);
}

/* Connecting to AF_UNSPEC resets a connection without giving up its descriptor. */
void port_socket_reset(const uv_tcp_t *socket)
{
    const struct sockaddr nowhere = {.sa_family = AF_UNSPEC};
    if (connect(descriptor_of(socket), &nowhere, sizeof nowhere) != 0)
        shutdown(descriptor_of(socket), SHUT_RDWR);
}

void port_socket_refuse_waiting(const uv_tcp_t *listener)
{
    for (int i = 0; i < PORT_TURN_READS; i++) {
        const int fd = accept(descriptor_of(listener), NULL, NULL);
        if (fd < 0)
            return;
        close(fd);
    }
}
