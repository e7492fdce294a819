/* bench_zk_loop HOST:PORT OUTSTANDING SECONDS - sets with so many outstanding, by ZooKeeper's C client in its form
 * without threads, which a program drives from its own event loop. It resolves its servers' names once. */
#include <poll.h>
#include <stdlib.h>
#include <zookeeper/zookeeper.h>

#include "tests/bench/bench.h"

enum { TIMEOUT_MS = 30000 };

static const char path[] = "/loop", value[BENCH_VALUE_BYTES] = "v";
static struct bench_latencies latencies;
static int outstanding;

static void on_created(int code, const char *made, const void *context)
{
    (void)made;
    (void)context;
    if (code != ZOK && code != ZNODEEXISTS)
        bench_fail("bench_zk_loop: create: %s", zerror(code));
    outstanding--;
}

static void on_set(int code, const struct Stat *stat, const void *context)
{
    double *sent_us = (double *)(uintptr_t)context;
    (void)stat;
    if (code != ZOK)
        bench_fail("bench_zk_loop: set: %s", zerror(code));
    bench_add(&latencies, bench_now_us() - *sent_us);
    free(sent_us);
    outstanding--;
}

/* One round of the loop that zookeeper.h describes. */
static void run_loop_once(zhandle_t *zk)
{
    struct pollfd socket = {0};
    struct timeval wait;
    int interest;
    if (zookeeper_interest(zk, &socket.fd, &interest, &wait) != ZOK)
        bench_fail("bench_zk_loop: the connection is lost");
    socket.events = (short)((interest & ZOOKEEPER_READ ? POLLIN : 0) | (interest & ZOOKEEPER_WRITE ? POLLOUT : 0));
    poll(&socket, 1, (int)(wait.tv_sec * 1000 + wait.tv_usec / 1000));
    zookeeper_process(zk, (socket.revents & POLLIN ? ZOOKEEPER_READ : 0) |
                              (socket.revents & POLLOUT ? ZOOKEEPER_WRITE : 0));
}

static void send_set(zhandle_t *zk)
{
    double *sent_us = malloc(sizeof *sent_us);
    if (sent_us == NULL)
        bench_fail("bench_zk_loop: no memory");
    *sent_us = bench_now_us();
    if (zoo_aset(zk, path, value, sizeof value, -1, on_set, sent_us) != ZOK)
        bench_fail("bench_zk_loop: a set is not taken");
    outstanding++;
}

int main(int argc, char **argv)
{
    if (argc != 4)
        bench_fail("usage: bench_zk_loop HOST:PORT OUTSTANDING SECONDS");
    const long most = strtol(argv[2], NULL, 10);
    const double for_us = strtod(argv[3], NULL) * 1e6;
    zoo_set_debug_level(0);
    zhandle_t *zk = zookeeper_init(argv[1], NULL, TIMEOUT_MS, NULL, NULL, 0);
    if (zk == NULL || zoo_set_servers_resolution_delay(zk, -1) != ZOK ||
        zoo_acreate(zk, path, value, sizeof value, &ZOO_OPEN_ACL_UNSAFE, 0, on_created, NULL) != ZOK)
        bench_fail("bench_zk_loop: cannot connect to %s", argv[1]);
    for (outstanding = 1; outstanding > 0;)
        run_loop_once(zk);
    const double begun_us = bench_now_us();
    do {
        while (outstanding < most && bench_now_us() - begun_us < for_us)
            send_set(zk);
        run_loop_once(zk);
    } while (outstanding > 0 || bench_now_us() - begun_us < for_us);
    bench_print(&latencies, (bench_now_us() - begun_us) / 1e6);
    return zookeeper_close(zk);
}
