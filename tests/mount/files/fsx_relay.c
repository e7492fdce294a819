/* fsx_relay PORT REPLICA-PORT - carries a mount's connections to a replica on loopback, for fsx_tree.sh.
 *
 * SIGUSR1 holds back what the replica sends for DELAY_MS, so that the mount's view is out of date. SIGUSR2 ends the
 * connections, and accepts no new one for DELAY_MS. A signal takes effect before any byte that is sent after it.
 *
 * A mount has several connections during a reload, and while it asks for a leader. */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <time.h>
#include <unistd.h>

enum { DELAY_MS = 15, CHUNK_BYTES = 64 * 1024, CONNECTIONS = 16 };
enum { MOUNT, REPLICA, ENDS };
enum { SIGNALS, LISTENER, FIRST_END, DESCRIPTORS = FIRST_END + CONNECTIONS * ENDS };

static struct pollfd polled[DESCRIPTORS];

static long monotonic_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int open_socket(const char *port, bool listens)
{
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons((uint16_t)strtol(port, NULL, 10)),
                                        .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const struct sockaddr *at = (const struct sockaddr *)&address;
    const int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) ||
        (listens ? bind(fd, at, sizeof address) || listen(fd, CONNECTIONS) : connect(fd, at, sizeof address))) {
        perror("fsx_relay");
        exit(1);
    }
    return fd;
}

static struct pollfd *ends_of(int connection)
{
    return &polled[FIRST_END + connection * ENDS];
}

static void disconnect(struct pollfd *ends)
{
    for (int end = MOUNT; end < ENDS; end++) {
        if (ends[end].fd >= 0)
            close(ends[end].fd);
        ends[end] = (struct pollfd){.fd = -1};
    }
}

static void carry(struct pollfd *ends, int from, int to)
{
    static char chunk[CHUNK_BYTES];
    if (!ends[from].revents)
        return;
    const ssize_t len = read(ends[from].fd, chunk, sizeof chunk);
    if (len <= 0 || send(ends[to].fd, chunk, (size_t)len, MSG_NOSIGNAL) != len)
        disconnect(ends);
}

/* Returns NULL if all connections are in use. */
static struct pollfd *find_unused(void)
{
    for (int i = 0; i < CONNECTIONS; i++)
        if (ends_of(i)[MOUNT].fd < 0)
            return ends_of(i);
    return NULL;
}

static void await_events(long held_ms)
{
    polled[LISTENER].events = held_ms > 0 || !find_unused() ? 0 : POLLIN;
    for (int i = 0; i < CONNECTIONS; i++) {
        ends_of(i)[MOUNT].events = POLLIN;
        ends_of(i)[REPLICA].events = held_ms > 0 ? 0 : POLLIN;
    }
    poll(polled, DESCRIPTORS, held_ms > 0 ? (int)held_ms : -1);
}

int main(int argc, char **argv)
{
    struct signalfd_siginfo received;
    long held_until_ms = 0;
    sigset_t signals;
    if (argc != 3)
        return 2;
    sigemptyset(&signals);
    sigaddset(&signals, SIGUSR1);
    sigaddset(&signals, SIGUSR2);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    polled[SIGNALS] = (struct pollfd){.fd = signalfd(-1, &signals, SFD_NONBLOCK), .events = POLLIN};
    polled[LISTENER].fd = open_socket(argv[1], true);
    for (int i = FIRST_END; i < DESCRIPTORS; i++)
        polled[i].fd = -1;
    for (;;) {
        await_events(held_until_ms - monotonic_ms());
        struct pollfd *unused = find_unused();
        if (read(polled[SIGNALS].fd, &received, sizeof received) > 0) {
            held_until_ms = monotonic_ms() + DELAY_MS;
            for (int i = 0; i < CONNECTIONS && received.ssi_signo == SIGUSR2; i++)
                disconnect(ends_of(i));
        } else if (polled[LISTENER].revents && unused) {
            unused[MOUNT].fd = accept(polled[LISTENER].fd, NULL, NULL);
            unused[REPLICA].fd = open_socket(argv[2], false);
        } else {
            for (int i = 0; i < CONNECTIONS; i++) {
                carry(ends_of(i), MOUNT, REPLICA);
                carry(ends_of(i), REPLICA, MOUNT);
            }
        }
    }
}
