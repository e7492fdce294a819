/* Tests our implementation of nanomsg's protocol. The other end is a real nanomsg socket as in the first release, a
 * program with another protocol, or a peer that does not read. */
#include "proto/base/number.h"
#include "proto/net/sp.h"
#include "proto/os/descriptors.h"
#include "tests/support/loop.h"

#include <errno.h>
#include <nanomsg/nn.h>
#include <nanomsg/reqrep.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* Waits for the next event, and returns it. */
static enum sp_event wait_for(struct sp *sp, struct route *route, const uint8_t **frame, size_t *len)
{
    const uint64_t end_ms = loop_now_ms() + LOOP_PATIENCE_MS;
    for (;;) {
        const uint64_t now_ms = loop_now_ms(), due_ms = sp_tend(sp, now_ms);
        const enum sp_event event = sp_next(sp, route, frame, len);
        if (event != SP_NOTHING)
            return event;
        assert_true(now_ms < end_ms);
        struct pollfd fd = {.fd = sp_fd(sp), .events = POLLIN};
        poll(&fd, 1, loop_wait_ms(due_ms));
    }
}

static void expect(struct sp *sp, enum sp_event expected)
{
    struct route route;
    const uint8_t *frame;
    size_t len;
    assert_int_equal(wait_for(sp, &route, &frame, &len), expected);
}

static struct sp *serve(const char *address, uint16_t *number)
{
    char text[256];
    struct sp *sp;
    *number = 0;
    assert_int_equal(sp_open(SP_REP, &sp, text, sizeof text), ERR_OK);
    assert_int_equal(sp_listen(sp, address, number, text, sizeof text), ERR_OK);
    return sp;
}

static struct sp *request(const char *address)
{
    char text[256];
    struct address at;
    struct sp *sp;
    assert_int_equal(sp_open(SP_REQ, &sp, text, sizeof text), ERR_OK);
    assert_int_equal(address_resolve(address, &at), ERR_OK);
    sp_connect(sp, &at);
    return sp;
}

static void bring_up(struct sp *client, struct sp *server)
{
    struct route route;
    const uint8_t *frame;
    size_t len;
    while (!sp_connected(client)) {
        sp_tend(client, loop_now_ms());
        sp_next(client, &route, &frame, &len);
        sp_next(server, &route, &frame, &len);
    }
}

/* Expects the reply to a frame that was sent in the other direction. */
static void expect_frame(struct sp *sp, struct route *route, const char *text)
{
    const uint8_t *frame;
    size_t len;
    assert_int_equal(wait_for(sp, route, &frame, &len), SP_FRAME);
    assert_int_equal(len, strlen(text));
    assert_memory_equal(frame, text, len);
}

/* A server and a client of it that are connected. */
static struct sp *serve_one(struct sp **client, uint16_t *number)
{
    char address[32];
    struct sp *sp = serve("127.0.0.1:0", number);
    snprintf(address, sizeof address, "127.0.0.1:%u", *number);
    *client = request(address);
    bring_up(*client, sp);
    return sp;
}

static int connect_plain(uint16_t number)
{
    const struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(number), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&at, sizeof at), 0);
    return fd;
}

/* --- nanomsg's own sockets --- */

static void a_request_of_nanomsg_is_answered(void **state)
{
    (void)state;
    uint16_t number;
    char url[64], answer[16];
    struct route route;
    struct sp *sp = serve("127.0.0.1:0", &number);
    const int req = nn_socket(AF_SP, NN_REQ);
    snprintf(url, sizeof url, "tcp://127.0.0.1:%u", number);
    assert_true(nn_connect(req, url) >= 0);
    expect(sp, SP_UP);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(nn_send(req, "question", 8, 0), 8);
        expect_frame(sp, &route, "question");
        assert_true(sp_send(sp, &route, "answer", 6));
        assert_int_equal(nn_recv(req, answer, sizeof answer, 0), 6);
        assert_memory_equal(answer, "answer", 6);
    }
    nn_close(req);
    expect(sp, SP_DOWN);
    sp_close(sp);
}

static void nanomsg_answers_a_request(void **state)
{
    (void)state;
    char address[32], url[64], question[16];
    struct route route;
    const uint8_t *frame;
    size_t len;
    uint16_t number;
    sp_close(serve("127.0.0.1:0", &number)); /* a port that is free */
    snprintf(address, sizeof address, "127.0.0.1:%u", number);
    snprintf(url, sizeof url, "tcp://%s", address);
    struct sp *sp = request(address);
    while (sp_refusals(sp) == 0) { /* The client keeps trying until a server listens. */
        sp_tend(sp, loop_now_ms());
        sp_next(sp, &route, &frame, &len);
    }
    const int rep = nn_socket(AF_SP, NN_REP);
    assert_true(nn_bind(rep, url) >= 0);
    expect(sp, SP_UP);
    assert_true(sp_send(sp, &route_request, "question", 8));
    assert_int_equal(nn_recv(rep, question, sizeof question, 0), 8);
    assert_memory_equal(question, "question", 8);
    assert_int_equal(nn_send(rep, "answer", 6, 0), 6);
    expect_frame(sp, &route, "answer");
    nn_close(rep);
    expect(sp, SP_DOWN);
    sp_close(sp);
}

/* --- strangers --- */

static void what_does_not_speak_it_is_cut_off(void **state)
{
    (void)state;
    static const struct {
        const char *bytes;
        size_t len;
        bool up; /* The connection comes up before it fails. */
    } strangers[] = {
        {"GET / HTTP/1.1\r\n\r\n", 18, false},
        {"\0SP\0\0\x31\0\0", 8, false},                                 /* the greeting of another REP socket */
        {"\0SP\0\0\x30\0\0\xff\xff\xff\xff\xff\xff\xff\xff", 16, true}, /* a message of the largest possible length */
        {"\0SP\0\0\x30\0\0\0\0\0\0\0\1\0\0", 16, true},                 /* 64 KiB */
    };
    uint16_t number;
    char byte;
    struct sp *sp = serve("127.0.0.1:0", &number);
    for (size_t i = 0; i < sizeof strangers / sizeof strangers[0]; i++) {
        const int fd = connect_plain(number);
        struct pollfd readable = {.fd = fd, .events = POLLIN};
        struct route route;
        const uint8_t *frame;
        size_t len, ups = 0;
        ssize_t got;
        assert_int_equal(write(fd, strangers[i].bytes, strangers[i].len), strangers[i].len);
        do {
            ups += sp_next(sp, &route, &frame, &len) == SP_UP;
            poll(&readable, 1, 1);
            got = recv(fd, &byte, 1, MSG_DONTWAIT);
        } while (got > 0 || (got < 0 && errno == EAGAIN));
        assert_int_equal(ups, strangers[i].up);
        close(fd);
    }
    sp_close(sp);
}

/* A message may come in any pieces, also byte by byte, and several at once. */
static void messages_come_in_any_pieces(void **state)
{
    (void)state;
    static const uint8_t bytes[] = "\0SP\0\0\x30\0\0"
                                   "\0\0\0\0\0\0\0\x07\x80\0\0\1one"
                                   "\0\0\0\0\0\0\0\x0b\0\0\0\5\x80\0\0\2two"
                                   "\0\0\0\0\0\0\0\x04\x80\0\0\3";
    uint16_t number;
    struct sp *sp = serve("127.0.0.1:0", &number);
    for (size_t piece = 1; piece < sizeof bytes; piece++) {
        const int fd = connect_plain(number);
        struct route route;
        const uint8_t *frame;
        size_t len, frames = 0, sent = 0;
        while (frames < 3) {
            const size_t left = sizeof bytes - 1 - sent, next = left < piece ? left : piece;
            assert_int_equal(write(fd, bytes + sent, next), next);
            sent += next;
            enum sp_event event;
            while ((event = sp_next(sp, &route, &frame, &len)) != SP_NOTHING) {
                if (event != SP_FRAME)
                    continue;
                assert_int_equal(len, frames == 2 ? 0 : 3);
                assert_int_equal(route.len, frames == 1 ? 12 : 8); /* its connection, and the header */
                if (len > 0)
                    assert_memory_equal(frame, frames == 0 ? "one" : "two", 3);
                frames++;
            }
        }
        close(fd);
        expect(sp, SP_DOWN);
    }
    sp_close(sp);
}

/* A socket for use within a process refuses all other processes. */
static void another_process_is_not_let_in(void **state)
{
    (void)state;
    uint16_t number;
    char byte;
    struct address at;
    struct sp *sp = serve("inproc:mine", &number);
    assert_int_equal(address_resolve("inproc:mine", &at), ERR_OK);
    const pid_t other = fork();
    if (other == 0) {
        const int fd = socket(AF_UNIX, SOCK_STREAM, 0);
        const bool connected = connect(fd, (const struct sockaddr *)&at.at, at.len) == 0;
        _exit(connected && read(fd, &byte, 1) == 0 ? 0 : 1); /* not even a greeting */
    }
    int status;
    while (waitpid(other, &status, WNOHANG) == 0) {
        struct route route;
        const uint8_t *frame;
        size_t len;
        struct pollfd fd = {.fd = sp_fd(sp), .events = POLLIN};
        poll(&fd, 1, 10);
        assert_int_equal(sp_next(sp, &route, &frame, &len), SP_NOTHING);
    }
    assert_int_equal(status, 0);
    struct sp *own = request("inproc:mine");
    bring_up(own, sp);
    sp_close(own);
    sp_close(sp);
}

/* Connections without a link do not take the place of a link, however old and quiet that is. */
static void the_oldest_stranger_makes_room(void **state)
{
    (void)state;
    uint16_t number;
    struct route route;
    const uint8_t *frame;
    size_t len;
    static int idle[LIMIT_HANDSHAKES + 100];
    struct sp *live, *sp = serve_one(&live, &number);
    assert_true(sp_send(live, &route_request, "here", 4));
    assert_int_equal(wait_for(sp, &route, &frame, &len), SP_FRAME);
    sp_count_link(sp, &route, true);
    for (size_t i = 0; i < sizeof idle / sizeof idle[0]; i++) {
        idle[i] = connect_plain(number);
        while (sp_next(sp, &route, &frame, &len) != SP_NOTHING) {
        }
    }
    assert_true(sp_send(live, &route_request, "still here", 10));
    expect(sp, SP_FRAME);
    char byte;
    size_t ended = 0;
    for (size_t i = 0; i < sizeof idle / sizeof idle[0]; i++) {
        char greeting[8];
        while (recv(idle[i], greeting, sizeof greeting, MSG_DONTWAIT) > 0) {
        }
        ended += recv(idle[i], &byte, 1, MSG_DONTWAIT) == 0;
        close(idle[i]);
    }
    const size_t beyond = sizeof idle / sizeof idle[0] - number_min(descriptors_for_mounts(), LIMIT_HANDSHAKES);
    assert_in_range(ended, beyond - 1, beyond + 1); /* The last one may not be accepted yet. */
    sp_close(live);
    sp_close(sp);
}

/* --- an end that does not read --- */

static void what_cannot_go_waits_up_to_a_limit(void **state)
{
    (void)state;
    uint16_t number;
    struct route route;
    const uint8_t *frame;
    size_t len;
    uint32_t sent = 0, got = 0;
    uint8_t big[LIMIT_FRAME_BYTES] = {0};
    struct sp *client, *sp = serve_one(&client, &number);
    for (;; sent++) {
        memcpy(big, &sent, sizeof sent);
        if (!sp_send(client, &route_request, big, sizeof big))
            break;
        assert_true(sent < 10000); /* 160 MB */
    }
    while (got < sent) { /* Everything that the socket accepted arrives in order. */
        uint32_t number_in;
        const enum sp_event event = sp_next(sp, &route, &frame, &len);
        sp_next(client, &route, &frame, &len);
        if (event != SP_FRAME)
            continue;
        memcpy(&number_in, frame, sizeof number_in);
        assert_int_equal(len, sizeof big);
        assert_int_equal(number_in, got);
        got++;
    }
    assert_true(sp_send(client, &route_request, "room again", 10));
    expect(sp, SP_FRAME);
    sp_close(client);
    expect(sp, SP_DOWN);
    sp_close(sp);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_of_nanomsg_is_answered),   cmocka_unit_test(nanomsg_answers_a_request),
        cmocka_unit_test(what_does_not_speak_it_is_cut_off),  cmocka_unit_test(messages_come_in_any_pieces),
        cmocka_unit_test(another_process_is_not_let_in),      cmocka_unit_test(the_oldest_stranger_makes_room),
        cmocka_unit_test(what_cannot_go_waits_up_to_a_limit),
    };
    char text[256];
    /* A shell's usual limit of 1,024 descriptors is too low for LIMIT_HANDSHAKES. */
    descriptors_allow(text, sizeof text);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
