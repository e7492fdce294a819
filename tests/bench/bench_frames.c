/* bench_frames PORT OUTSTANDING SECONDS - measures pactd or ZooKeeper without a client library. One connection sets a
 * znode of 256 bytes again and again, with OUTSTANDING requests in flight. The C client would limit the result, because
 * it takes longer for a request than the server does. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/jute/jute.h"
#include "tests/bench/bench.h"

enum { OUTSTANDING_MAX = 1024, REQUEST_BYTES = BENCH_VALUE_BYTES + 128, TIMEOUT_MS = 10000 };

static const char path[] = "/frames";

struct session {
    int fd;
    int32_t xid;
    uint8_t heard[64 * 1024];
    size_t from, to; /* the part of the buffer that is not parsed yet */
    double sent_us[OUTSTANDING_MAX];
};

static void say(const struct session *session, const struct jute_writer *writer)
{
    if (send(session->fd, writer->at, writer->len, MSG_NOSIGNAL) != (ssize_t)writer->len)
        bench_fail("bench_frames: send: %s", strerror(errno));
}

/* Waits for the next frame, and returns it. */
static struct jute_reader hear(struct session *session)
{
    for (;;) {
        const uint8_t *at = session->heard + session->from;
        const size_t left = session->to - session->from;
        const size_t len = left < 4 ? 0 : (size_t)jute_frame_length(at);
        if (left >= 4 && left - 4 >= len) {
            session->from += 4 + len;
            return (struct jute_reader){.at = at + 4, .left = len};
        }
        memmove(session->heard, at, left);
        session->from = 0;
        session->to = left;
        const ssize_t got = recv(session->fd, session->heard + left, sizeof session->heard - left, 0);
        if (got <= 0)
            bench_fail("bench_frames: the server has closed the connection");
        session->to += (size_t)got;
    }
}

static void greet(struct session *session, uint16_t port)
{
    const struct sockaddr_in server = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    uint8_t room[REQUEST_BYTES], password[ZK_PASSWORD_BYTES] = {0};
    struct jute_writer writer = {.at = room, .size = sizeof room};
    struct zk_connected connected;
    session->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connect(session->fd, (const struct sockaddr *)&server, sizeof server) != 0 ||
        setsockopt(session->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) != 0)
        bench_fail("bench_frames: connect: %s", strerror(errno));
    const size_t frame = jute_begin_frame(&writer);
    jute_write_connect(&writer,
                       &(struct zk_connect){.timeout_ms = TIMEOUT_MS, .password = {password, sizeof password}});
    jute_end_frame(&writer, frame);
    say(session, &writer);
    struct jute_reader reader = hear(session);
    if (!jute_read_connected(&reader, &connected) || connected.timeout_ms <= 0)
        bench_fail("bench_frames: no session");
}

static void add_request(struct session *session, struct jute_writer *writer, const struct zk_request *request)
{
    const size_t frame = jute_begin_frame(writer);
    session->sent_us[session->xid % OUTSTANDING_MAX] = bench_now_us();
    jute_write_request_header(writer, &(struct zk_request_header){session->xid++, request->op});
    jute_write_request(writer, request);
    jute_end_frame(writer, frame);
}

static void make_znode(struct session *session)
{
    uint8_t room[REQUEST_BYTES], acl[64];
    struct jute_writer writer = {.at = room, .size = sizeof room}, list = {.at = acl, .size = sizeof acl};
    jute_write_acl(&list, &(struct zk_acl){ZK_ALL, {{"world", 5}, {"anyone", 6}}});
    add_request(session, &writer,
                &(struct zk_request){
                    .op = ZK_OP_CREATE, .path = {path, sizeof path - 1}, .data = {"", 0}, .acl = {1, acl, list.len}});
    say(session, &writer);
    hear(session); /* The znode may exist already. */
}

/* Sends `count` requests in one write, since their predecessors' replies arrived together. */
static void set(struct session *session, unsigned count)
{
    static const char value[BENCH_VALUE_BYTES] = "v";
    static uint8_t room[OUTSTANDING_MAX * REQUEST_BYTES];
    struct jute_writer writer = {.at = room, .size = sizeof room};
    for (unsigned i = 0; i < count; i++)
        add_request(
            session, &writer,
            &(struct zk_request){
                .op = ZK_OP_SET_DATA, .path = {path, sizeof path - 1}, .data = {value, sizeof value}, .version = -1});
    say(session, &writer);
}

static void hear_answer(struct session *session, struct bench_latencies *latencies, bool counts)
{
    struct jute_reader reader = hear(session);
    struct zk_reply_header header;
    if (!jute_read_reply_header(&reader, &header) || header.error != ZK_OK)
        bench_fail("bench_frames: refused: %s", zk_error_name(header.error));
    if (counts)
        bench_add(latencies, bench_now_us() - session->sent_us[header.xid % OUTSTANDING_MAX]);
}

int main(int argc, char **argv)
{
    static struct session session;
    struct bench_latencies latencies = {0};
    const unsigned outstanding = argc == 4 ? (unsigned)atoi(argv[2]) : 0;
    if (outstanding == 0 || outstanding > OUTSTANDING_MAX)
        bench_fail("usage: bench_frames PORT OUTSTANDING SECONDS");
    const double seconds = atof(argv[3]);
    session.xid = 1;
    greet(&session, (uint16_t)atoi(argv[1]));
    make_znode(&session);
    set(&session, outstanding);
    const double begun_us = bench_now_us() + BENCH_WARM_UP_US;
    while (bench_now_us() < begun_us + seconds * 1e6) {
        const bool counts = bench_now_us() >= begun_us;
        unsigned answered = 0;
        do {
            hear_answer(&session, &latencies, counts);
            answered++;
        } while (session.to - session.from >= 4 && answered < outstanding);
        set(&session, answered);
    }
    bench_print(&latencies, seconds);
    return 0;
}
