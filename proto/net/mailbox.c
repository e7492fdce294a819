#include "proto/net/mailbox.h"

#include <nanomsg/nn.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/net/connection_limit.h"
#include "proto/net/socket.h"

struct mailbox {
    int socket;
    struct addresses bound;
    int endpoints[RESOLVER_PLACES]; /* nanomsg's, one for each of `bound`; -1: to be bound again */
    struct limiter *limiter;        /* NULL: /proc is missing */
    uint8_t message[MAILBOX_MESSAGE_BYTES];
};

/* --- listening --- */

static int bind_one(struct mailbox *mailbox, const struct address *address, char *text, size_t text_len)
{
    if (mailbox->bound.count == RESOLVER_PLACES)
        return ERR_OK; /* Further addresses of a name are left out, as in resolver.h. */
    const int err = socket_bind(mailbox->socket, address, &mailbox->endpoints[mailbox->bound.count], text, text_len);
    if (err == ERR_OK)
        mailbox->bound.list[mailbox->bound.count++] = *address;
    return err;
}

/* [::] should accept IPv4 too. nanomsg leaves that to the sysctl net.ipv6.bindv6only, which may forbid it. */
static bool leaves_ipv4_out(const struct address *address)
{
    const struct sockaddr_in6 *at = (const struct sockaddr_in6 *)(const void *)&address->at;
    if (address->at.ss_family != AF_INET6 || !IN6_IS_ADDR_UNSPECIFIED(&at->sin6_addr))
        return false;
    int only = 0;
    socklen_t len = sizeof only;
    const int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    getsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &only, &len);
    close(fd);
    return only != 0;
}

static int bind_ipv4(struct mailbox *mailbox, uint16_t number, char *text, size_t text_len)
{
    char name[sizeof "0.0.0.0:65535"];
    struct addresses all;
    snprintf(name, sizeof name, "0.0.0.0:%u", number);
    const int err = address_find(name, &all, text, text_len);
    return err == ERR_OK ? bind_one(mailbox, &all.list[0], text, text_len) : err;
}

/* nanomsg cannot tell which port the kernel chose for it, so a free port is found first. */
static int listen_at(void *arg, struct address *address, char *text, size_t text_len)
{
    struct mailbox *mailbox = arg;
    int hold = -1;
    if (!address->inproc && address_port(address) == 0 && address_hold_port(address, &hold) != ERR_OK)
        return error_say(ERR_IO, text, text_len, "%s: cannot find a free port", address->url);
    int err = bind_one(mailbox, address, text, text_len);
    if (err == ERR_OK && leaves_ipv4_out(address))
        err = bind_ipv4(mailbox, address_port(address), text, text_len);
    if (hold >= 0)
        close(hold);
    return err;
}

int mailbox_open(const char *address, struct mailbox **to, char *text, size_t text_len)
{
    struct mailbox *mailbox = calloc(1, sizeof *mailbox);
    if (mailbox == NULL)
        return error_say(ERR_TOO_MANY, text, text_len, "out of memory");
    int err = socket_open_pull(MAILBOX_MESSAGE_BYTES, &mailbox->socket, text, text_len);
    if (err != ERR_OK) {
        free(mailbox);
        return err;
    }
    err = address_listen(address, listen_at, mailbox, &(uint16_t){0}, text, text_len);
    if (err != ERR_OK) {
        mailbox_close(mailbox);
        return err;
    }
    mailbox->limiter = limiter_new(&mailbox->bound);
    if (mailbox->limiter == NULL)
        snprintf(text, text_len, "cannot read /proc/self/fd: idle connections to %s will not be ended", address);
    mailbox_tend(mailbox);
    *to = mailbox;
    return ERR_OK;
}

void mailbox_close(struct mailbox *mailbox)
{
    socket_close(mailbox->socket);
    limiter_free(mailbox->limiter);
    free(mailbox);
}

/* --- receiving --- */

int mailbox_fd(const struct mailbox *mailbox)
{
    int fd = -1;
    size_t len = sizeof fd;
    nn_getsockopt(mailbox->socket, NN_SOL_SOCKET, NN_RCVFD, &fd, &len);
    return fd;
}

bool mailbox_next(struct mailbox *mailbox, const uint8_t **message, size_t *len)
{
    const int got = nn_recv(mailbox->socket, mailbox->message, sizeof mailbox->message, NN_DONTWAIT);
    if (got < 0)
        return false;
    /* Only a message from within this process can be longer: NN_RCVMAXSIZE does not apply to it. */
    *len = (size_t)got <= sizeof mailbox->message ? (size_t)got : 0;
    *message = mailbox->message;
    return true;
}

/* --- bounds --- */

/* nanomsg closes a listener in its own thread, so the address may still be in use. The next call then tries again. */
static void bind_again(struct mailbox *mailbox)
{
    char text[256];
    for (size_t i = 0; i < mailbox->bound.count; i++) {
        int *endpoint = &mailbox->endpoints[i];
        if (*endpoint < 0 &&
            socket_bind(mailbox->socket, &mailbox->bound.list[i], endpoint, text, sizeof text) == ERR_OK &&
            mailbox->limiter != NULL)
            limiter_reset(mailbox->limiter);
    }
}

/* If a connection is reset just after its greeting, nanomsg closes the descriptor but keeps the connection's 4 KiB.
 * Only the end of the listener frees them. The peers lose their connections too, and make new ones within 20 ms. */
static void unbind_if_leaking(struct mailbox *mailbox)
{
    if (nn_get_statistic(mailbox->socket, NN_STAT_CURRENT_CONNECTIONS) <= MAILBOX_REMEMBERED_MAX)
        return;
    for (size_t i = 0; i < mailbox->bound.count; i++) {
        if (mailbox->endpoints[i] >= 0)
            socket_disconnect(mailbox->socket, mailbox->endpoints[i]);
        mailbox->endpoints[i] = -1;
    }
}

bool mailbox_tend(struct mailbox *mailbox)
{
    bind_again(mailbox);
    const uint64_t accepted = nn_get_statistic(mailbox->socket, NN_STAT_ACCEPTED_CONNECTIONS);
    /* NN_STAT_ACCEPT_ERRORS is of no use here: nanomsg answers it with the count of errors in binding. */
    const bool failed = nn_get_statistic(mailbox->socket, NN_STAT_CURRENT_EP_ERRORS) > 0;
    if (mailbox->limiter != NULL && limiter_run(mailbox->limiter, accepted, failed))
        return true;
    unbind_if_leaking(mailbox);
    return false;
}
