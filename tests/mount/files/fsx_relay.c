/* fsx_relay PORT REPLICA-PORT - carries a mount's connections to a replica on loopback, for fsx_tree.sh.
 *
 * SIGUSR1 holds back what the replica sends for DELAY_MS, so that the mount's view is out of date. SIGUSR2 ends the
 * connections, and accepts no new one for DELAY_MS. A signal takes effect before any byte that is sent after it. */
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

enum { DELAY_MS = 15, CHUNK_BYTES = 64 * 1024 };
enum { SIGNALS, LISTENER, MOUNT, REPLICA, DESCRIPTORS };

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
        (listens ? bind(fd, at, sizeof address) || listen(fd, 1) : connect(fd, at, sizeof address))) {
        perror("fsx_relay");
        exit(1);
    }
    return fd;
}

static void disconnect(void)
{
    for (int end = MOUNT; end <= REPLICA; end++) {
        if (polled[end].fd >= 0)
            close(polled[end].fd);
        polled[end] = (struct pollfd){.fd = -1, .events = POLLIN};
    }
}

static void carry(int from, int to)
{
    static char chunk[CHUNK_BYTES];
    if (!polled[from].revents)
        return;
    const ssize_t len = read(polled[from].fd, chunk, sizeof chunk);
    if (len <= 0 || send(polled[to].fd, chunk, (size_t)len, MSG_NOSIGNAL) != len)
        disconnect();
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
    polled[MOUNT].fd = polled[REPLICA].fd = -1;
    disconnect();
    for (;;) {
        const long held_ms = held_until_ms - monotonic_ms();
        polled[LISTENER].events = polled[REPLICA].events = held_ms > 0 ? 0 : POLLIN;
        poll(polled, DESCRIPTORS, held_ms > 0 ? (int)held_ms : -1);
        if (read(polled[SIGNALS].fd, &received, sizeof received) > 0) {
            held_until_ms = monotonic_ms() + DELAY_MS;
            if (received.ssi_signo == SIGUSR2)
                disconnect();
        } else if (polled[LISTENER].revents) {
            disconnect(); /* A mount has one connection at a time. */
            polled[MOUNT].fd = accept(polled[LISTENER].fd, NULL, NULL);
            polled[REPLICA].fd = open_socket(argv[2], false);
        } else {
            carry(MOUNT, REPLICA);
            carry(REPLICA, MOUNT);
        }
    }
}
