/* bench_delay DEVICE ROUND_TRIP_MS LOSS_PERCENT - a long network path from this host back to itself.
 *
 * It reads IPv4 packets from the TUN device, delays each by half the round trip, drops some, and returns the others
 * with source and destination exchanged. So a connection to the device's peer address reaches a listener at the
 * device's own address. The exchange leaves all checksums valid. TCP itself sees the delay and the loss, which a proxy
 * would hide from it. Unlike netem, this needs no kernel module. */
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <linux/if_tun.h>

#include "tests/bench/bench.h"

enum {
    PACKET_BYTES = 9000, /* the largest MTU that the device may have */
    PACKETS = 16384,     /* on their way; further packets wait in the device's queue */
    BURST = 64,          /* packets that are read before the due ones are written */
};

struct packet {
    double due_us;
    size_t len;
    union {
        struct iphdr header;
        unsigned char bytes[PACKET_BYTES];
    };
};

static struct {
    int device;
    double delay_us, loss; /* The loss is a share from 0 to 1. */
    struct packet *ring;
    size_t first, count;
} path;

static int open_device(const char *name)
{
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
    const int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || ioctl(fd, TUNSETIFF, &request) != 0)
        bench_fail("bench_delay: %s: %s", name, strerror(errno));
    return fd;
}

static void read_packets(void)
{
    for (int i = 0; i < BURST && path.count < PACKETS; i++) {
        struct packet *packet = &path.ring[(path.first + path.count) % PACKETS];
        const ssize_t len = read(path.device, packet->bytes, sizeof packet->bytes);
        if (len < 0)
            return;
        if ((size_t)len < sizeof packet->header || packet->header.version != 4 || drand48() < path.loss)
            continue;
        const uint32_t source = packet->header.saddr;
        packet->header.saddr = packet->header.daddr;
        packet->header.daddr = source;
        packet->len = (size_t)len;
        packet->due_us = bench_now_us() + path.delay_us;
        path.count++;
    }
}

static void write_due_packets(void)
{
    for (const double now_us = bench_now_us(); path.count > 0 && path.ring[path.first].due_us <= now_us; path.count--) {
        if (write(path.device, path.ring[path.first].bytes, path.ring[path.first].len) < 0)
            bench_fail("bench_delay: a packet cannot be written: %s", strerror(errno));
        path.first = (path.first + 1) % PACKETS;
    }
    if (path.count == 0)
        path.first = 0; /* Little traffic then touches little memory. */
}

static void wait_for_work(void)
{
    struct pollfd device = {.fd = path.device, .events = path.count < PACKETS ? POLLIN : 0};
    const double wait_us = path.count > 0 ? path.ring[path.first].due_us - bench_now_us() : 1e6;
    const int64_t wait_ns = wait_us > 0 ? (int64_t)(wait_us * 1e3) : 0;
    ppoll(&device, 1, &(struct timespec){(time_t)(wait_ns / 1000000000), (long)(wait_ns % 1000000000)}, NULL);
}

int main(int argc, char **argv)
{
    if (argc != 4)
        bench_fail("usage: bench_delay DEVICE ROUND_TRIP_MS LOSS_PERCENT");
    path.device = open_device(argv[1]);
    path.delay_us = strtod(argv[2], NULL) * 1e3 / 2;
    path.loss = strtod(argv[3], NULL) / 100;
    path.ring = calloc(PACKETS, sizeof *path.ring);
    if (path.ring == NULL)
        bench_fail("bench_delay: no memory");
    prctl(PR_SET_TIMERSLACK, 1);
    for (;;) {
        wait_for_work();
        read_packets();
        write_due_packets();
    }
}
