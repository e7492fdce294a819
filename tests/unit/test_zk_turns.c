/* A replica must check its links in time, however many ZooKeeper clients act at once. Between two checks it may work no
 * longer than the interval of Zab's pings. The test measures the thread's processor time, so other load on the machine
 * does not matter. port_run, which each check calls, is wrapped (tests/CMakeLists.txt). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "replica/runtime/replica.h"
#include "replica/runtime/zookeeper/zk_internal.h"
#include "replica/zk/port/port_internal.h"
#include "tests/support/crowd.h"

extern char **environ;

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { CLIENTS = 500 }; /* A sanitizer makes everything many times slower. */
#else
enum { CLIENTS = 10000 };
#endif

/* There are several rounds, because a stall of the machine counts as time on a virtual processor. */
enum { ROUNDS = 5, AT_ONCE = 2000, WATCHES = 10, TIMES = 20, BUDGET_MS = ZAB_PING_MS };

/* One thread plays all clients, and a busy machine can keep that thread from a client for more than 10 s. The sessions
 * must outlast that. The clients still ping at their usual rate. */
enum { SESSION_MS = LIMIT_SESSION_TIMEOUT_MAX_MS };

/* The phases of the clients' work. In WAIT the replica pauses until the next phase has begun, so that it finds all
 * requests at once. */
enum phase { CONNECT, CHANGE, ASK, LEAVE, PHASES, WAIT };
static const char *const names[PHASES] = {"connect and watch", "hear of changes", "read", "leave"};

/* --- the clients: this program called as `PROGRAM clients PORT DESCRIPTOR`, which is told what they begin with --- */

static void tell(int to, enum phase phase)
{
    const char byte = (char)phase;
    if (write(to, &byte, 1) != 1)
        exit(1);
}

static int clients_main(char **argv)
{
    const int to = atoi(argv[3]);
    struct crowd crowd = {.port = (uint16_t)atoi(argv[2]), .count = CLIENTS, .watches = WATCHES, .at_once = AT_ONCE};
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    tell(to, CONNECT);
    crowd_gather(&crowd);
    tell(to, CHANGE);
    crowd_change(&crowd, WATCHES);
    while (crowd.told < crowd.count * WATCHES)
        crowd_go_on(&crowd);
    tell(to, WAIT);
    crowd_ask(&crowd, TIMES);
    tell(to, ASK);
    while (crowd.unanswered > 0)
        crowd_go_on(&crowd);
    tell(to, WAIT);
    crowd_leave(&crowd);
    tell(to, LEAVE);
    return 0;
}

static pid_t start_clients(uint16_t port, int *from)
{
    int ends[2];
    pid_t pid;
    char program[] = "/proc/self/exe", word[] = "clients", number[16], descriptor[16];
    assert_int_equal(pipe(ends), 0);
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    fcntl(ends[0], F_SETFD, FD_CLOEXEC);
    snprintf(number, sizeof number, "%u", port);
    snprintf(descriptor, sizeof descriptor, "%d", ends[1]);
    char *argv[] = {program, word, number, descriptor, NULL};
    assert_int_equal(posix_spawn(&pid, program, NULL, NULL, argv, environ), 0);
    close(ends[1]);
    *from = ends[0];
    return pid;
}

/* --- the replica --- */

static struct turns {
    struct replica *replica;
    int from; /* the clients */
    pid_t clients;
    enum phase phase;
    double looked_ms, longest_ms[PHASES];
} turns;

/* These are the linker's names for the real function and for its wrapper. */
uint64_t real_run(struct port *port, uint64_t now_ms, size_t budget, bool *more) __asm__("__real_port_run");
uint64_t noted_run(struct port *port, uint64_t now_ms, size_t budget, bool *more) __asm__("__wrap_port_run");

static double worked_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

uint64_t noted_run(struct port *port, uint64_t now_ms, size_t budget, bool *more)
{
    const double took_ms = worked_ms() - turns.looked_ms;
    char next;
    ssize_t got;
    if (took_ms > turns.longest_ms[turns.phase])
        turns.longest_ms[turns.phase] = took_ms;
    while ((got = read(turns.from, &next, 1)) == 1)
        if (next == WAIT)
            poll(&(struct pollfd){.fd = turns.from, .events = POLLIN}, 1, -1);
        else
            turns.phase = (enum phase)next;
    if (got == 0 && turns.replica->zookeeper.server->port->count == 0)
        replica_stop(turns.replica);
    turns.looked_ms = worked_ms();
    return real_run(port, now_ms, budget, more);
}

static void on_ready(void *arg, uint16_t port)
{
    struct turns *of = arg;
    (void)port;
    of->clients = start_clients(zk_port_number(of->replica->zookeeper.server->port, false), &of->from);
}

/* Runs one replica until its clients have come and gone. */
static void run_round(const char *directory)
{
    char text[512];
    int status;
    const char *const addresses[] = {"127.0.0.1:0"};
    const struct replica_options options = {
        .id = 1,
        .data = directory,
        .addresses = addresses,
        .address_count = 1,
        .members = &(struct replica_member){1, "127.0.0.1:0", "127.0.0.1:0"},
        .member_count = 1,
        .zookeeper = {.address = "127.0.0.1:0", .timeout_min_ms = SESSION_MS, .timeout_max_ms = SESSION_MS},
        .log_level = "warn",
        .ends_quickly = true,
        .ready = on_ready,
        .ready_arg = &turns};
    turns = (struct turns){.from = -1, .looked_ms = worked_ms()};
    assert_int_equal(replica_open(&options, &turns.replica, text, sizeof text), ERR_OK);
    turns.looked_ms = worked_ms();
    assert_int_equal(replica_run(turns.replica), ERR_OK);
    replica_free(turns.replica);
    close(turns.from);
    assert_int_equal(waitpid(turns.clients, &status, 0), turns.clients);
    assert_int_equal(status, 0);
}

static void others_are_heard_in_time(void **state)
{
    double longest_ms[PHASES] = {1e9, 1e9, 1e9, 1e9};
    bool late = true;
    (void)state;
    for (int round = 0; round < ROUNDS && late; round++) {
        char directory[] = "/tmp/pact-turns-XXXXXX", remove[64];
        assert_non_null(mkdtemp(directory));
        run_round(directory);
        snprintf(remove, sizeof remove, "rm -r %s", directory);
        assert_int_equal(system(remove), 0);
        late = false;
        for (int i = 0; i < PHASES; i++) {
            if (turns.longest_ms[i] < longest_ms[i])
                longest_ms[i] = turns.longest_ms[i];
            late |= longest_ms[i] > BUDGET_MS;
            print_message("%d clients %s: at most %.1f ms\n", CLIENTS, names[i], turns.longest_ms[i]);
        }
    }
    assert_false(late);
}

int main(int argc, char **argv)
{
    if (argc == 4 && strcmp(argv[1], "clients") == 0)
        return clients_main(argv);
    signal(SIGPIPE, SIG_IGN); /* As in pactd: a reply can go to a client that has just left. */
    const struct CMUnitTest tests[] = {cmocka_unit_test(others_are_heard_in_time)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
