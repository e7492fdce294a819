#include "tests/support/crowd.h"

#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "proto/jute/jute.h"
#include "tests/support/jute_multi.h"

enum {
    PING_MS = CROWD_TIMEOUT_MS / 3,
    FRAME_BYTES = 1024,  /* the largest frame that a client receives */
    PATH_BYTES = 32,     /* the longest watched path */
    REQUEST_BYTES = 128, /* around it */
};

enum stage { GREETING, WATCHING, IDLE };

struct crowd_client {
    int fd;
    enum stage stage;
    unsigned unanswered; /* requests */
    size_t kept;         /* bytes of a frame that is not whole yet */
    uint8_t frame[FRAME_BYTES];
};

static double now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

/* --- what clients say --- */

static void say(const struct crowd_client *client, const struct jute_writer *writer)
{
    if (writer->len > writer->size || send(client->fd, writer->at, writer->len, MSG_NOSIGNAL) != (ssize_t)writer->len)
        errx(1, "a client cannot send: %s", strerror(errno));
}

static void add_request(struct jute_writer *writer, int32_t xid, const struct zk_request *request)
{
    const size_t frame = jute_begin_frame(writer);
    jute_write_request_header(writer, &(struct zk_request_header){xid, request->op});
    jute_write_request(writer, request);
    jute_end_frame(writer, frame);
}

static void greet(const struct crowd_client *client)
{
    uint8_t room[REQUEST_BYTES], password[ZK_PASSWORD_BYTES] = {0};
    struct jute_writer writer = {.at = room, .size = sizeof room};
    const size_t frame = jute_begin_frame(&writer);
    jute_write_connect(&writer, &(struct zk_connect){.timeout_ms = CROWD_TIMEOUT_MS,
                                                     .password = {password, sizeof password},
                                                     .has_read_only = true});
    jute_end_frame(&writer, frame);
    say(client, &writer);
}

/* Sets all watches at once, as starting clients do. The znodes do not exist, so `exists` leaves a watch on each. */
static void watch_all(struct crowd *crowd, struct crowd_client *client)
{
    const size_t size = (size_t)crowd->watches * REQUEST_BYTES;
    struct jute_writer writer = {.at = malloc(size), .size = size};
    const long who = crowd->own ? client - crowd->clients : 0;
    for (unsigned i = 0; i < crowd->watches; i++) {
        char path[PATH_BYTES];
        const int len = snprintf(path, sizeof path, "/watched-%ld-%u", who, i);
        add_request(&writer, ++crowd->xid,
                    &(struct zk_request){.op = ZK_OP_EXISTS, .path = {path, len}, .watch = true});
    }
    client->unanswered = crowd->watches;
    crowd->unanswered += crowd->watches;
    say(client, &writer);
    free(writer.at);
}

static void ping(const struct crowd_client *client)
{
    uint8_t room[REQUEST_BYTES];
    struct jute_writer writer = {.at = room, .size = sizeof room};
    add_request(&writer, ZK_XID_PING, &(struct zk_request){.op = ZK_OP_PING});
    say(client, &writer);
}

/* The znodes are ephemeral. */
void crowd_change(struct crowd *crowd, unsigned paths)
{
    struct crowd_client *client = &crowd->clients[0];
    const size_t size = (size_t)(paths + 1) * REQUEST_BYTES;
    uint8_t acl[REQUEST_BYTES];
    struct jute_writer writer = {.at = malloc(size), .size = size}, list = {.at = acl, .size = sizeof acl};
    jute_write_acl(&list, &(struct zk_acl){ZK_ALL, {{"world", 5}, {"anyone", 6}}});
    const size_t frame = jute_begin_frame(&writer);
    jute_write_request_header(&writer, &(struct zk_request_header){++crowd->xid, ZK_OP_MULTI});
    for (unsigned i = 0; i < paths; i++) {
        char path[PATH_BYTES];
        const int len = snprintf(path, sizeof path, "/watched-0-%u", i);
        jute_write_op(&writer,
                      &(struct zk_request){
                          .op = ZK_OP_CREATE, .path = {path, len}, .acl = {1, acl, list.len}, .flags = ZK_EPHEMERAL});
    }
    jute_write_multi_end(&writer);
    jute_end_frame(&writer, frame);
    client->unanswered++;
    crowd->unanswered++;
    say(client, &writer);
    free(writer.at);
}

/* --- what they hear --- */

static void hear(struct crowd *crowd, struct crowd_client *client, struct jute_reader *reader)
{
    struct zk_connected connected;
    struct zk_reply_header header;
    if (client->stage == GREETING) {
        if (!jute_read_connected(reader, &connected) || connected.timeout_ms < CROWD_TIMEOUT_MS)
            errx(1, "a client gets no session of %d ms", CROWD_TIMEOUT_MS);
        client->stage = WATCHING;
        watch_all(crowd, client);
        return;
    }
    if (!jute_read_reply_header(reader, &header) || (header.error != ZK_OK && header.error != ZK_NONODE))
        errx(1, "a client is refused: %s", zk_error_name(header.error));
    crowd->told += header.xid == ZK_XID_EVENT;
    client->unanswered -= header.xid > 0;
    crowd->unanswered -= header.xid > 0;
    if (client->stage == WATCHING && client->unanswered == 0) {
        client->stage = IDLE;
        crowd->idle++;
    }
}

static void hear_all(struct crowd *crowd, struct crowd_client *client)
{
    const ssize_t got = recv(client->fd, client->frame + client->kept, FRAME_BYTES - client->kept, MSG_DONTWAIT);
    if (got < 0 && errno == EAGAIN)
        return;
    if (got <= 0)
        errx(1, "the server has closed a connection");
    size_t at = 0;
    client->kept += (size_t)got;
    while (client->kept - at >= 4) {
        const size_t len = (size_t)jute_frame_length(client->frame + at);
        if (len > FRAME_BYTES - 4)
            errx(1, "a frame of %zu bytes", len);
        if (client->kept - at - 4 < len)
            break;
        hear(crowd, client, &(struct jute_reader){.at = client->frame + at + 4, .left = len});
        at += 4 + len;
    }
    client->kept -= at;
    memmove(client->frame, client->frame + at, client->kept);
}

/* Each client pings once in PING_MS. The clients take turns. */
static void ping_those_due(struct crowd *crowd)
{
    const double due = (now_ms() - crowd->since_ms) / PING_MS * crowd->count;
    for (; (double)crowd->pinged < due; crowd->pinged++) {
        const struct crowd_client *client = &crowd->clients[crowd->pinged % crowd->count];
        if (client->stage == IDLE)
            ping(client);
    }
}

void crowd_go_on(struct crowd *crowd)
{
    struct epoll_event ready[256];
    const int count = epoll_wait(crowd->epoll, ready, 256, 5);
    for (int i = 0; i < count; i++)
        hear_all(crowd, ready[i].data.ptr);
    ping_those_due(crowd);
}

/* --- all of them --- */

static void begin(struct crowd *crowd)
{
    const struct sockaddr_in server = {
        .sin_family = AF_INET, .sin_port = htons(crowd->port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct crowd_client *client = &crowd->clients[crowd->begun++];
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = client};
    client->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (client->fd < 0 || connect(client->fd, (const struct sockaddr *)&server, sizeof server) != 0 ||
        setsockopt(client->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) != 0 ||
        epoll_ctl(crowd->epoll, EPOLL_CTL_ADD, client->fd, &event) != 0)
        errx(1, "client %u cannot connect: %s", crowd->begun, strerror(errno));
    greet(client);
}

void crowd_gather(struct crowd *crowd)
{
    struct rlimit limit;
    getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
    crowd->clients = calloc(crowd->count, sizeof *crowd->clients);
    crowd->epoll = epoll_create1(EPOLL_CLOEXEC);
    crowd->since_ms = now_ms();
    crowd->begun = crowd->idle = 0;
    crowd->pinged = crowd->unanswered = 0;
    while (crowd->idle < crowd->count) {
        while (crowd->begun < crowd->count && crowd->begun - crowd->idle < crowd->at_once)
            begin(crowd);
        crowd_go_on(crowd);
    }
}

void crowd_ask(struct crowd *crowd, unsigned times)
{
    static const char path[] = "/watched-0-0";
    const size_t size = (size_t)times * REQUEST_BYTES;
    struct jute_writer writer = {.at = malloc(size), .size = size};
    for (unsigned i = 0; i < times; i++)
        add_request(&writer, ++crowd->xid, &(struct zk_request){.op = ZK_OP_EXISTS, .path = {path, sizeof path - 1}});
    for (unsigned i = 0; i < crowd->count; i++) {
        crowd->clients[i].unanswered += times;
        crowd->unanswered += times;
        say(&crowd->clients[i], &writer);
    }
    free(writer.at);
}

void crowd_leave(struct crowd *crowd)
{
    for (unsigned i = 0; i < crowd->count; i++)
        close(crowd->clients[i].fd);
    close(crowd->epoll);
    free(crowd->clients);
}
