#include "proto/net/connection_limit.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/tcp.h> /* The C library's tcp_info lacks tcpi_bytes_received. */
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/net/socket.h"

enum {
    STEP_DESCRIPTORS = 1024, /* per call, since ZooKeeper clients may use very many descriptors */
    GREETING_BYTES = 8,      /* nanomsg's greeting, which precedes the first message */
    STATE_ESTABLISHED = 1,   /* These two are values of tcpi_state. */
    STATE_LISTEN = 10,
};

struct accepted { /* a connection that nanomsg has accepted */
    int fd;
    uint32_t silent_ms;
};

/* A sweep is one pass over the process's descriptors. */
struct limiter {
    const struct addresses *bound;
    DIR *descriptors; /* stays open, because a sweep is most needed when no descriptor is free */
    int spare;        /* -1 after it was freed for nanomsg */
    size_t max;       /* the limit on connections */
    bool sweeping;
    bool first;        /* No sweep has ended since nanomsg began to listen. */
    bool starved;      /* nanomsg lacked a descriptor before this sweep. */
    uint64_t accepted; /* nanomsg's count when the last sweep began */
    size_t count;      /* the connections that this sweep has found, or that the last sweep has left */
    struct accepted connections[LIMIT_PEER_CONNECTIONS + 1];
};

static int open_spare(void)
{
    return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

struct limiter *limiter_new(const struct addresses *bound)
{
    struct rlimit limit = {.rlim_cur = RLIM_INFINITY};
    DIR *descriptors = opendir("/proc/self/fd");
    if (descriptors == NULL)
        return NULL;
    getrlimit(RLIMIT_NOFILE, &limit);
    struct limiter *limiter = mem_new(sizeof *limiter);
    limiter->bound = bound;
    limiter->descriptors = descriptors;
    limiter->spare = open_spare();
    limiter->max = (size_t)number_min(LIMIT_PEER_CONNECTIONS, limit.rlim_cur / 4);
    limiter_reset(limiter);
    return limiter;
}

void limiter_free(struct limiter *limiter)
{
    if (limiter == NULL)
        return;
    closedir(limiter->descriptors);
    if (limiter->spare >= 0)
        close(limiter->spare);
    free(limiter);
}

/* --- which sockets are nanomsg's --- */

union local_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

static bool is_within(const union local_address *local, const struct address *bound)
{
    union local_address at;
    memcpy(&at, &bound->at, sizeof at);
    if (local->any.sa_family != at.any.sa_family)
        return false;
    if (at.any.sa_family == AF_INET)
        return local->v4.sin_port == at.v4.sin_port &&
               (at.v4.sin_addr.s_addr == htonl(INADDR_ANY) || local->v4.sin_addr.s_addr == at.v4.sin_addr.s_addr);
    return at.any.sa_family == AF_INET6 && local->v6.sin6_port == at.v6.sin6_port &&
           (IN6_IS_ADDR_UNSPECIFIED(&at.v6.sin6_addr) || IN6_ARE_ADDR_EQUAL(&local->v6.sin6_addr, &at.v6.sin6_addr));
}

/* Only a listener and the connections that it has accepted have the listener's address. */
static bool has_listener_address(const struct limiter *limiter, int fd)
{
    union local_address local = {0};
    socklen_t len = sizeof local;
    if (getsockname(fd, &local.any, &len) != 0)
        return false;
    for (size_t i = 0; i < limiter->bound->count; i++)
        if (is_within(&local, &limiter->bound->list[i]))
            return true;
    return false;
}

/* --- a sweep --- */

static int by_silence(const void *one, const void *other)
{
    const uint32_t a_ms = ((const struct accepted *)one)->silent_ms, b_ms = ((const struct accepted *)other)->silent_ms;
    return (a_ms > b_ms) - (a_ms < b_ms);
}

/* nanomsg may have closed a descriptor since it was found, so each is checked again. */
static void end_longest_idle(struct limiter *limiter)
{
    const size_t keep = limiter->max - limiter->max / 8;
    if (limiter->count <= keep)
        return;
    qsort(limiter->connections, limiter->count, sizeof limiter->connections[0], by_silence);
    while (limiter->count > keep) {
        const int fd = limiter->connections[--limiter->count].fd;
        if (has_listener_address(limiter, fd))
            shutdown(fd, SHUT_RDWR);
    }
}

static void visit(struct limiter *limiter, int fd)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof info;
    if (!has_listener_address(limiter, fd) || getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0)
        return;
    if (limiter->first && (info.tcpi_state == STATE_LISTEN || info.tcpi_state == STATE_ESTABLISHED))
        socket_keep_alive(fd); /* Later connections inherit this from their listener. */
    if (info.tcpi_state != STATE_ESTABLISHED)
        return;
    const bool unused = info.tcpi_bytes_received <= GREETING_BYTES || info.tcpi_last_data_recv >= LINK_SILENCE_MS;
    if (limiter->starved && unused) {
        shutdown(fd, SHUT_RDWR);
        return;
    }
    limiter->connections[limiter->count++] = (struct accepted){fd, info.tcpi_last_data_recv};
    if (limiter->count > limiter->max)
        end_longest_idle(limiter);
}

/* Returns whether the sweep goes on. */
static bool sweep(struct limiter *limiter)
{
    for (unsigned i = 0; i < STEP_DESCRIPTORS; i++) {
        const struct dirent *entry = readdir(limiter->descriptors);
        if (entry == NULL) {
            end_longest_idle(limiter); /* The next sweep is then many connections away. */
            limiter->first = false;
            return false;
        }
        if (entry->d_name[0] != '.')
            visit(limiter, (int)strtol(entry->d_name, NULL, 10));
    }
    return true;
}

static void begin_sweep(struct limiter *limiter)
{
    limiter->count = 0;
    limiter->sweeping = true;
    rewinddir(limiter->descriptors);
}

void limiter_reset(struct limiter *limiter)
{
    limiter->first = true;
    begin_sweep(limiter);
}

static bool lacks_descriptors(void)
{
    const int fd = open_spare();
    if (fd >= 0)
        close(fd);
    return fd < 0 && (errno == EMFILE || errno == ENFILE);
}

static void begin_sweep_if_due(struct limiter *limiter, uint64_t accepted, bool failed)
{
    limiter->starved = failed && lacks_descriptors(); /* The failure may be long past. */
    if (limiter->starved && limiter->spare >= 0) {
        close(limiter->spare);
        limiter->spare = -1;
    } else if (!limiter->starved && limiter->spare < 0) {
        limiter->spare = open_spare();
    }
    /* Connections that have ended since the last sweep still count here. The sweep finds out which are left. */
    if (!limiter->starved && limiter->count + (accepted - limiter->accepted) <= limiter->max)
        return;
    limiter->accepted = accepted;
    begin_sweep(limiter);
}

bool limiter_run(struct limiter *limiter, uint64_t accepted, bool failed)
{
    if (!limiter->sweeping)
        begin_sweep_if_due(limiter, accepted, failed);
    if (limiter->sweeping)
        limiter->sweeping = sweep(limiter);
    return limiter->sweeping;
}
