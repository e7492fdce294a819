#include "fs/pactfs/packet.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

union rights {
    char room[CMSG_SPACE(PACKET_FDS * sizeof(int))];
    struct cmsghdr head;
};

bool packet_send(int peer, const void *at, size_t len, const int *fds, size_t count)
{
    union rights rights = {{0}};
    struct iovec iov = {(void *)at, len};
    struct msghdr message = {.msg_iov = &iov, .msg_iovlen = 1};
    size_t bytes = 0;
    assert(count <= PACKET_FDS);
    for (size_t i = 0; i < count && fds[i] >= 0; i++)
        bytes += sizeof *fds;
    if (bytes) {
        rights.head = (struct cmsghdr){.cmsg_len = CMSG_LEN(bytes), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(CMSG_DATA(&rights.head), fds, bytes);
        message.msg_control = &rights;
        message.msg_controllen = CMSG_SPACE(bytes);
    }
    return sendmsg(peer, &message, MSG_NOSIGNAL) == (ssize_t)len;
}

/* If the peer has closed its end with a message unread, the kernel reports ECONNRESET once, before the peer's messages.
 * The kernel closes the descriptors for which there is no room. */
ssize_t packet_receive(int peer, void *to, size_t len, int *fds, size_t count)
{
    union rights rights;
    struct iovec iov = {to, len};
    struct msghdr message = {
        .msg_iov = &iov, .msg_iovlen = 1, .msg_control = &rights, .msg_controllen = CMSG_LEN(count * sizeof *fds)};
    ssize_t got;
    assert(count <= PACKET_FDS);
    for (size_t i = 0; i < count; i++)
        fds[i] = -1;
    do
        got = recvmsg(peer, &message, MSG_CMSG_CLOEXEC);
    while (got < 0 && (errno == EINTR || errno == ECONNRESET));
    const struct cmsghdr *head = got >= 0 && count ? CMSG_FIRSTHDR(&message) : NULL;
    if (head && head->cmsg_type == SCM_RIGHTS)
        memcpy(fds, CMSG_DATA(head), head->cmsg_len - CMSG_LEN(0));
    return got;
}

bool packet_peer_is(int peer, uid_t uid)
{
    struct ucred other;
    return !getsockopt(peer, SOL_SOCKET, SO_PEERCRED, &other, &(socklen_t){sizeof other}) && other.uid == uid;
}
