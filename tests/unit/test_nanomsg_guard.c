/* Errors of the system on which nanomsg would abort. Each case runs in a child, in which seccomp makes a call fail. */
#include "proto/net/mailbox.h"
#include "proto/net/socket.h"
#include "tests/support/loop.h"
#include "tests/support/ports.h"

#include <errno.h>
#include <poll.h>
#include <seccomp.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NO_SECCOMP = 77, SPIN_MS = 10 };

static char text[256];

/* --- in the child --- */

#define REQUIRE(condition) ((condition) ? (void)0 : (fprintf(stderr, "not true: %s\n", #condition), _exit(1)))

/* The alarm ends a child that waits in vain. */
#define AWAIT(condition)                                                                                               \
    while (!(condition))                                                                                               \
    poll(NULL, 0, 1)

/* The call fails from now on, in this thread and in its new threads. */
static void make_fail(int call, int number)
{
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
    if (filter == NULL || seccomp_rule_add(filter, SCMP_ACT_ERRNO((unsigned)number), call, 0) != 0 ||
        seccomp_load(filter) != 0)
        _exit(NO_SECCOMP);
    seccomp_release(filter);
}

static struct address hold_port(int *fd)
{
    struct address address;
    REQUIRE(address_resolve("127.0.0.1:0", &address) == ERR_OK && address_hold_port(&address, fd) == ERR_OK);
    return address;
}

static int push_to(const struct address *address)
{
    int socket, endpoint;
    REQUIRE(socket_open(&socket, text, sizeof text) == ERR_OK);
    REQUIRE(socket_connect(socket, address, &endpoint, text, sizeof text) == ERR_OK);
    return socket;
}

static void connect_without_bind(int number)
{
    int listener;
    const struct address address = hold_port(&listener);
    REQUIRE(listen(listener, 1) == 0);
    make_fail(SCMP_SYS(bind), number);
    const int socket = push_to(&address);
    REQUIRE(accept(listener, NULL, NULL) >= 0);
    socket_close(socket);
    struct address own;
    REQUIRE(address_resolve("127.0.0.1:0", &own) == ERR_OK);
    REQUIRE(!address_is_bindable(&own)); /* The program's own bind still sees the error. */
}

static void retry_connect(int number)
{
    int held;
    const struct address address = hold_port(&held);
    make_fail(SCMP_SYS(connect), number);
    const int socket = push_to(&address);
    AWAIT(socket_refusals(socket) >= 3);
    socket_close(socket);
}

static long other_threads_ms(void)
{
    struct timespec all, own;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &all);
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &own);
    return (all.tv_sec - own.tv_sec) * 1000 + (all.tv_nsec - own.tv_nsec) / 1000000;
}

/* nanomsg accepts once when it binds, and in its thread when a connection waits. The filter leaves the connection
 * waiting, so the thread's processor time shows that the thread has tried. */
static void survive_accept(int number)
{
    struct mailbox *mailbox;
    struct address address;
    char held[32];
    hold_address(held, sizeof held);
    make_fail(SCMP_SYS(accept4), number);
    REQUIRE(mailbox_open(held, &mailbox, text, sizeof text) == ERR_OK);
    REQUIRE(address_resolve(held, &address) == ERR_OK);
    const long before_ms = other_threads_ms();
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    REQUIRE(connect(fd, (const struct sockaddr *)&address.at, address.len) == 0);
    AWAIT(other_threads_ms() >= before_ms + SPIN_MS);
    mailbox_close(mailbox);
    REQUIRE(accept4(fd, NULL, NULL, 0) < 0 && errno == number); /* The program's own call still sees the error. */
}

static void require_no_socket(void)
{
    int socket;
    REQUIRE(socket_open(&socket, text, sizeof text) == ERR_TOO_MANY);
}

static void start_without_thread(int number)
{
    make_fail(SCMP_SYS(clone3), number);
    make_fail(SCMP_SYS(clone), number);
    require_no_socket();
}

static void start_without_epoll(int number)
{
    make_fail(SCMP_SYS(epoll_create1), number);
    require_no_socket();
}

static void start_without_eventfd(int number)
{
    make_fail(SCMP_SYS(eventfd2), number);
    require_no_socket();
}

/* --- the tests --- */

static void run_child(void (*body)(int number), int number)
{
    int status;
    const pid_t child = fork();
    if (child == 0) {
        signal(SIGSEGV, SIG_DFL); /* cmocka's handler would run the other tests in the child. */
        alarm(3 * LOOP_PATIENCE_MS / 1000);
        body(number);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    if (WIFEXITED(status) && WEXITSTATUS(status) == NO_SECCOMP) {
        print_message("no seccomp filter can be loaded\n");
        skip();
    }
    assert_int_equal(status, 0);
}

static void a_connection_needs_no_bind(void **state)
{
    (void)state;
    run_child(connect_without_bind, EADDRINUSE);
    run_child(connect_without_bind, EPERM);
}

static void a_connect_without_a_free_port_is_tried_again(void **state)
{
    (void)state;
    run_child(retry_connect, EADDRNOTAVAIL);
}

static void no_error_of_accept_ends_the_process(void **state)
{
    (void)state;
    static const int numbers[] = {EPERM, EPROTO, EHOSTUNREACH, EAGAIN};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        run_child(survive_accept, numbers[i]);
}

static void a_lack_at_the_start_is_an_error(void **state)
{
    (void)state;
    run_child(start_without_thread, EAGAIN);
    run_child(start_without_epoll, ENOMEM);
    run_child(start_without_epoll, EMFILE);
    run_child(start_without_eventfd, ENOMEM);
    run_child(start_without_eventfd, ENFILE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_connection_needs_no_bind),
        cmocka_unit_test(a_connect_without_a_free_port_is_tried_again),
        cmocka_unit_test(no_error_of_accept_ends_the_process),
        cmocka_unit_test(a_lack_at_the_start_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
