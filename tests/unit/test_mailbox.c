/* A replica's mailbox enforces the limits that nanomsg lacks. It limits the size of a message and the number of
 * connections. It also copes with a lack of descriptors, and with hosts that have vanished. */
/* Label: slow */
#include "proto/net/mailbox.h"
#include "proto/os/descriptors.h"
#include "tests/support/loop.h"
#include "tests/support/ports.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { GREETING_BYTES = 8, FEW_DESCRIPTORS = 512 };

static struct mailbox *mailbox;
static uint16_t held_port;
static unsigned messages;
static size_t last_len;
static struct rlimit usual;

static void open_at(const char *host)
{
    char address[32], text[256] = "";
    hold_address(address, sizeof address);
    held_port = port_in(address);
    snprintf(address, sizeof address, "%s:%u", host, held_port);
    assert_int_equal(mailbox_open(address, &mailbox, text, sizeof text), ERR_OK);
    assert_string_equal(text, "");
    messages = 0;
}

static int close_mailbox(void **state)
{
    (void)state;
    if (mailbox != NULL)
        mailbox_close(mailbox);
    mailbox = NULL;
    return setrlimit(RLIMIT_NOFILE, &usual);
}

static void allow_descriptors(rlim_t count)
{
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){count, usual.rlim_max}), 0);
}

/* Waits a moment for a message or for `fd`, which may be -1, and then does what a mesh does. */
static void turn(int fd)
{
    const uint8_t *message;
    struct pollfd fds[] = {{.fd = mailbox_fd(mailbox), .events = POLLIN}, {.fd = fd, .events = POLLIN}};
    poll(fds, 2, 1);
    while (mailbox_next(mailbox, &message, &last_len))
        messages++;
    while (mailbox_tend(mailbox)) {
    }
}

#define UNTIL_TURNED(fd, condition)                                                                                    \
    for (const uint64_t end_ms_ = loop_now_ms() + LOOP_PATIENCE_MS; !(condition); turn(fd))                            \
    assert_true(loop_now_ms() < end_ms_)

/* --- senders that are made by hand --- */

static int new_socket(void)
{
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_true(fd >= 0);
    return fd;
}

static bool connects(int fd)
{
    const struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(held_port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    return connect(fd, (const struct sockaddr *)&at, sizeof at) == 0;
}

static bool greets(int fd)
{
    static const uint8_t greeting[GREETING_BYTES] = {0, 'S', 'P', 0, 0, 80, 0, 0}; /* of an NN_PUSH */
    return send(fd, greeting, sizeof greeting, MSG_NOSIGNAL) == sizeof greeting;
}

static void connect_and_greet(int fd)
{
    UNTIL_TURNED(-1, connects(fd));
    assert_true(greets(fd));
}

/* Returns when nanomsg has accepted the connection. */
static int join(void)
{
    uint8_t greeting[GREETING_BYTES];
    const int fd = new_socket();
    connect_and_greet(fd);
    UNTIL_TURNED(fd, recv(fd, greeting, sizeof greeting, MSG_DONTWAIT) == sizeof greeting);
    return fd;
}

static void send_length(int fd, size_t len, int flags)
{
    const uint64_t length = htobe64(len);
    assert_int_equal(send(fd, &length, sizeof length, MSG_NOSIGNAL | flags), sizeof length);
}

/* Returns when the message has arrived. */
static void deliver(int fd, size_t len)
{
    static const uint8_t zeros[MAILBOX_MESSAGE_BYTES];
    const unsigned before = messages;
    send_length(fd, len, len > 0 ? MSG_MORE : 0);
    assert_int_equal(send(fd, zeros, len, MSG_NOSIGNAL), len);
    UNTIL_TURNED(-1, messages == before + 1);
    assert_int_equal(last_len, len);
}

static bool has_ended(int fd)
{
    uint8_t greeting[GREETING_BYTES];
    const ssize_t got = recv(fd, greeting, sizeof greeting, MSG_DONTWAIT);
    return got == 0 || (got < 0 && errno == ECONNRESET);
}

static size_t count_ended(const int *fds, size_t count)
{
    size_t ended = 0;
    for (size_t i = 0; i < count; i++)
        ended += has_ended(fds[i]);
    return ended;
}

static void close_all(const int *fds, size_t count)
{
    for (size_t i = 0; i < count; i++)
        close(fds[i]);
}

/* --- the tests --- */

static void a_message_that_is_too_long_ends_its_connection_alone(void **state)
{
    (void)state;
    open_at("127.0.0.1");
    const int fds[] = {join(), join()};
    deliver(fds[0], 0);
    deliver(fds[0], MAILBOX_MESSAGE_BYTES);
    send_length(fds[0], MAILBOX_MESSAGE_BYTES + 1, 0);
    UNTIL_TURNED(fds[0], has_ended(fds[0]));
    deliver(fds[1], 1);
    close_all(fds, 2);
}

/* One sender keeps talking while a quarter more than `most` others connect and stay silent. */
static void crowd_in(size_t most)
{
    static int idle[2 * LIMIT_PEER_CONNECTIONS];
    const size_t count = most + most / 4;
    const int live = join();
    for (size_t i = 0; i < count; i++) {
        idle[i] = join();
        deliver(live, 4);
        /* The kernel counts silence in ticks of up to 10 ms, so the crowd must take several of them. */
        if (i % (most / 4) == 0)
            usleep(20000);
    }
    UNTIL_TURNED(-1, count - count_ended(idle, count) < most);
    assert_true(count - count_ended(idle, count) >= most - most / 8 - 1);
    assert_true(has_ended(idle[0]));
    assert_false(has_ended(idle[count - 1]));
    deliver(live, 4);
    close(live);
    close_all(idle, count);
}

static void the_most_silent_connections_make_room(void **state)
{
    (void)state;
    if (usual.rlim_cur < 4 * (rlim_t)LIMIT_PEER_CONNECTIONS) {
        print_message("too few open files are allowed, so a lower bound applies\n");
        skip();
    }
    open_at("127.0.0.1");
    crowd_in(LIMIT_PEER_CONNECTIONS);
}

static void connections_take_a_quarter_of_few_descriptors(void **state)
{
    (void)state;
    allow_descriptors(FEW_DESCRIPTORS);
    open_at("127.0.0.1");
    crowd_in(FEW_DESCRIPTORS / 4);
}

/* nanomsg would spin for as long as a connection waits that it cannot accept. */
static void no_connection_is_left_waiting_when_descriptors_run_out(void **state)
{
    (void)state;
    enum { WAITING = 8 };
    int waiting[WAITING], taken[FEW_DESCRIPTORS];
    size_t count = 0;
    allow_descriptors(FEW_DESCRIPTORS);
    open_at("127.0.0.1");
    const int live = join();
    deliver(live, 4);
    for (size_t i = 0; i < WAITING; i++)
        waiting[i] = new_socket();
    while ((taken[count] = open("/dev/null", O_RDONLY)) >= 0)
        count++;
    for (size_t i = 0; i < WAITING; i++)
        connect_and_greet(waiting[i]);
    const uint64_t end_ms = loop_now_ms() + LOOP_PATIENCE_MS;
    for (size_t i = 0; i < WAITING; i++)
        while (poll(&(struct pollfd){.fd = waiting[i], .events = POLLIN}, 1, 1) == 0) {
            assert_true(loop_now_ms() < end_ms);
            deliver(live, 4);
        }
    close_all(taken, count);
    close_all(waiting, WAITING);
    deliver(live, 4);
    close(live);
}

/* Returns the descriptor of this process that is the other end of `fd`, or -1. */
static int other_end(int fd)
{
    struct sockaddr_in own = {0}, peer = {0};
    socklen_t len = sizeof own;
    assert_int_equal(getsockname(fd, (struct sockaddr *)&own, &len), 0);
    for (int other = 0; other < FEW_DESCRIPTORS; other++) {
        len = sizeof peer;
        if (getpeername(other, (struct sockaddr *)&peer, &len) == 0 && memcmp(&own, &peer, sizeof own) == 0)
            return other;
    }
    return -1;
}

static void assert_probed(int fd)
{
    int probes = 0;
    socklen_t len = sizeof probes;
    assert_int_equal(getsockopt(other_end(fd), SOL_SOCKET, SO_KEEPALIVE, &probes, &len), 0);
    assert_int_equal(probes, 1);
}

static void the_kernel_probes_idle_connections(void **state)
{
    (void)state;
    open_at("127.0.0.1");
    const int fd = join();
    assert_probed(fd);
    close(fd);
}

static void greet_and_reset(void)
{
    uint8_t greeting[GREETING_BYTES];
    const int fd = new_socket();
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
    if (connects(fd) && recv(fd, greeting, sizeof greeting, 0) > 0)
        greets(fd);
    close(fd);
}

/* A race decides how many of these connections nanomsg leaks. The test therefore continues until the mailbox has closed
 * all connections, or until a leak would be visible. */
static void connections_that_are_reset_take_bounded_memory(void **state)
{
    (void)state;
    enum { CONNECTION_BYTES = 5000, BATCH = 64 };
    open_at("127.0.0.1");
    const size_t before = mallinfo2().uordblks;
    const int first = join();
    size_t count = 0;
    for (; count < 6 * (size_t)MAILBOX_REMEMBERED_MAX && !has_ended(first); count += BATCH) {
        for (size_t i = 0; i < BATCH; i++)
            greet_and_reset();
        mailbox_tend(mailbox);
    }
    print_message("after %zu resets the first connection %s\n", count, has_ended(first) ? "has ended" : "is open");
    assert_true(mallinfo2().uordblks < before + (size_t)MAILBOX_REMEMBERED_MAX * CONNECTION_BYTES);
    const int second = join();
    deliver(second, 4);
    assert_probed(second);
    close(first);
    close(second);
}

static void a_port_that_is_taken_is_refused(void **state)
{
    (void)state;
    char address[32], text[256];
    struct mailbox *second;
    open_at("127.0.0.1");
    snprintf(address, sizeof address, "127.0.0.1:%u", held_port);
    assert_int_equal(mailbox_open(address, &second, text, sizeof text), ERR_BUSY);
    assert_non_null(strstr(text, address));
}

/* The process stays in the new network namespace, so this test comes last. */
static void all_addresses_include_ipv4_whatever_the_sysctl_says(void **state)
{
    (void)state;
    const int sysctl = unshare(CLONE_NEWNET) == 0 ? open("/proc/sys/net/ipv6/bindv6only", O_WRONLY) : -1;
    if (sysctl < 0) {
        print_message("no network namespace with IPv6: %s\n", strerror(errno));
        skip();
    }
    assert_int_equal(write(sysctl, "1", 1), 1);
    close(sysctl);
    int fd = new_socket();
    const int error = ioctl(fd, SIOCSIFFLAGS, &(struct ifreq){.ifr_name = "lo", .ifr_flags = IFF_UP}) ? errno : 0;
    close(fd);
    if (error == EPERM) {
        print_message("no loopback device without CAP_NET_ADMIN\n");
        skip();
    }
    assert_int_equal(error, 0);
    open_at("[::]");
    fd = join();
    deliver(fd, 4);
    assert_probed(fd);
    close(fd);
}

int main(void)
{
    char text[256];
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_message_that_is_too_long_ends_its_connection_alone, close_mailbox),
        cmocka_unit_test_teardown(the_most_silent_connections_make_room, close_mailbox),
        cmocka_unit_test_teardown(connections_take_a_quarter_of_few_descriptors, close_mailbox),
        cmocka_unit_test_teardown(no_connection_is_left_waiting_when_descriptors_run_out, close_mailbox),
        cmocka_unit_test_teardown(the_kernel_probes_idle_connections, close_mailbox),
        cmocka_unit_test_teardown(connections_that_are_reset_take_bounded_memory, close_mailbox),
        cmocka_unit_test_teardown(a_port_that_is_taken_is_refused, close_mailbox),
        cmocka_unit_test_teardown(all_addresses_include_ipv4_whatever_the_sysctl_says, close_mailbox),
    };
    descriptors_allow(text, sizeof text);
    getrlimit(RLIMIT_NOFILE, &usual);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
