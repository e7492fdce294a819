#include "tests/bench/chain.h"

#include <nanomsg/nn.h>
#include <nanomsg/pipeline.h>
#include <nanomsg/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "proto/net/mailbox.h"
#include "tests/bench/bench.h"

/* The replicas are numbered from 0, and the client comes after them. The client uses the first replica, and the last
 * replica leads. */
enum { MESSAGE_BYTES = 360 };

enum kind { REQUEST, PROPOSAL, ACK, COMMIT, REPLY };
struct message {
    enum kind kind;
    unsigned number; /* of the write */
    char rest[MESSAGE_BYTES - sizeof(enum kind) - sizeof(unsigned)];
};

struct chain_node {
    unsigned id, replicas;
    struct mailbox *in;
    int out[CHAIN_REPLICAS_MAX + 1];
    struct bench_log log;
    struct message message; /* the last message that was received or sent */
    unsigned number, acks;  /* The leader keeps these for the write in progress. */
};

static struct mailbox *listen_at(unsigned port)
{
    char address[64], text[256];
    struct mailbox *mailbox;
    snprintf(address, sizeof address, "127.0.0.1:%u", port);
    if (mailbox_open(address, &mailbox, text, sizeof text) != ERR_OK)
        bench_fail("chain: %s", text);
    return mailbox;
}

static int connect_to(unsigned port)
{
    char address[64];
    int one = 1, socket = nn_socket(AF_SP, NN_PUSH);
    snprintf(address, sizeof address, "tcp://127.0.0.1:%u", port);
    if (socket < 0 || nn_setsockopt(socket, NN_TCP, NN_TCP_NODELAY, &one, sizeof one) != 0 ||
        nn_connect(socket, address) < 0)
        bench_fail("chain: %s: %s", address, nn_strerror(nn_errno()));
    return socket;
}

static struct chain_node *join(const struct chain_options *options, unsigned id)
{
    struct chain_node *node = calloc(1, sizeof *node);
    if (node == NULL)
        bench_fail("chain: no memory");
    node->id = id;
    node->replicas = options->replicas;
    node->in = listen_at(options->port + id);
    for (unsigned i = 0; i <= options->replicas; i++)
        if (i != id)
            node->out[i] = connect_to(options->port + i);
    return node;
}

static void tell(struct chain_node *node, unsigned to, enum kind kind)
{
    node->message.kind = kind;
    if (nn_send(node->out[to], &node->message, sizeof node->message, 0) < 0)
        bench_fail("chain: %s", nn_strerror(nn_errno()));
}

static void tell_followers(struct chain_node *node, enum kind kind)
{
    for (unsigned i = 0; i + 1 < node->replicas; i++)
        tell(node, i, kind);
}

static void await_message(struct chain_node *node)
{
    const uint8_t *frame;
    size_t len;
    while (!mailbox_next(node->in, &frame, &len))
        poll(&(struct pollfd){.fd = mailbox_fd(node->in), .events = POLLIN}, 1, -1);
    if (len != sizeof node->message)
        bench_fail("chain: a message of %zu bytes", len);
    memcpy(&node->message, frame, len);
}

static void write_log(struct chain_node *node)
{
    if (bench_log_write(&node->log) != 0)
        bench_fail("chain: cannot write");
}

/* The leader counts its own acknowledgement, because it writes before it reads any reply. */
static void propose(struct chain_node *node)
{
    unsigned leader = node->replicas - 1;
    if (node->id != leader) {
        tell(node, leader, REQUEST);
        return;
    }
    tell_followers(node, PROPOSAL);
    write_log(node);
    node->number = node->message.number;
    node->acks = 1;
    if (leader == 0)
        tell(node, node->replicas, REPLY);
}

static void carry(struct chain_node *node)
{
    switch (node->message.kind) {
    case REQUEST:
        propose(node);
        break;
    case PROPOSAL:
        write_log(node);
        tell(node, node->replicas - 1, ACK);
        break;
    case ACK:
        if (node->message.number == node->number && ++node->acks == node->replicas / 2 + 1)
            tell_followers(node, COMMIT);
        break;
    case COMMIT:
        if (node->id == 0)
            tell(node, node->replicas, REPLY);
        break;
    case REPLY:
        break;
    }
}

static _Noreturn void be_replica(const struct chain_options *options, unsigned id)
{
    char path[4096];
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* The child ends with the measuring process. */
    struct chain_node *node = join(options, id);
    snprintf(path, sizeof path, "%s/log-%u", options->dir, id);
    if (bench_log_open(&node->log, path) != 0)
        bench_fail("chain: %s", path);
    for (;;) {
        await_message(node);
        carry(node);
    }
}

/* A message to a replica that has not started yet stays queued. */
struct chain_node *chain_begin(const struct chain_options *options)
{
    if (options->replicas < 1 || options->replicas > CHAIN_REPLICAS_MAX)
        bench_fail("chain: 1 to %d replicas", CHAIN_REPLICAS_MAX);
    for (unsigned i = 0; i < options->replicas; i++)
        if (fork() == 0)
            be_replica(options, i);
    return join(options, options->replicas);
}

int chain_write(struct chain_node *client)
{
    client->message.number++;
    tell(client, 0, REQUEST);
    await_message(client);
    return client->message.kind != REPLY;
}
