/* bench_fleet SERVERS KEYFILE COUNT [SESSION_TIMEOUT_MS] - connects COUNT clients that behave like idle mounts of
 * /fleet, with one key. It prints the milliseconds that this took, and then answers each line of its input with a
 * number:
 *
 *   change  changes /fleet/file: the milliseconds from the submission until the last client has the change
 *   lost    how many sessions have expired so far
 *   busiest the largest share of a processor, in percent, that one thread has used in a second since the last such line
 *
 * Each thread takes the turns of many clients, and `busiest` shows whether it has time to spare. It skips the turns in
 * which a client only looks whether its link is silent. Those turns send nothing, but one machine has too few
 * processors for them. */
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "fs/client/client_internal.h"
#include "fs/client/client_turn.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/base/timer_wheel.h"
#include "proto/os/clock.h"
#include "proto/os/descriptors.h"
#include "tests/bench/bench.h"

enum {
    DESCRIPTORS_EACH = 8, /* A client has seven while it asks other replicas, and the process needs some too. */
    CLIENTS_EACH = 1000,  /* the most in one process */
    OPENING = 64,         /* clients of one process that connect at once at the start */
    EVENTS = 256,
    PATIENCE_MS = 60000,
};

static const struct where file = {ROOT_ID, {"fleet/file", sizeof "fleet/file" - 1}};

/* All processes share it. The file's size is the number of its change. */
struct tally {
    atomic_size_t ready, lost, reached; /* clients */
    atomic_size_t wanted;               /* the size that a client must see to count as reached */
    atomic_size_t busiest;              /* percent */
};

struct mount {
    struct client *client;
    struct timer timer;
    int polled_fd;
    bool is_ready, has_news;
    size_t seen; /* the size for which it was counted last */
};

static struct tally *tally;
static struct client_options common;
static struct timer_wheel timers;
static int epoll_fd;
static size_t opening;

/* --- the clients of one process --- */

static void on_changes(void *arg, const struct changes *changes)
{
    (void)changes;
    ((struct mount *)arg)->has_news = true;
}

static void on_resync(void *arg, const struct state *before)
{
    (void)before;
    ((struct mount *)arg)->has_news = true;
}

static void on_state(void *arg, enum client_state state, uint64_t session)
{
    (void)arg;
    (void)session;
    tally->lost += state == CLIENT_EXPIRED;
}

static void open_mount(struct mount *mount)
{
    char text[256];
    struct client_options options = common;
    options.view = "/fleet";
    options.events =
        (struct client_events){.arg = mount, .changes = on_changes, .resync = on_resync, .state = on_state};
    if (client_new(&options, &mount->client, text, sizeof text) != ERR_OK)
        bench_fail("bench_fleet: %s", text);
    mount->timer.owner = mount;
    timer_wheel_advance(&timers, &mount->timer, 0);
    opening++;
}

static void count_news(struct mount *mount)
{
    int code;
    const struct node *node = state_find(client_lock(mount->client), file, &code);
    const size_t size = node != NULL ? data_size(node_data(node)) : 0;
    client_unlock(mount->client);
    mount->has_news = false;
    if (size == mount->seen || size != tally->wanted)
        return;
    mount->seen = size;
    tally->reached++;
}

static void poll_fd(struct mount *mount, int fd)
{
    epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN, .data.ptr = mount});
}

static void poll_probe(struct mount *mount, const struct probe *probe)
{
    struct pollfd fds[PROBE_REPLICAS];
    for (size_t i = probe != NULL ? probe_fds(probe, fds) : 0; i > 0; i--)
        poll_fd(mount, fds[i - 1].fd);
}

/* A new dial can have the number of the last one, which left the epoll set when it was closed. */
static void poll_dial(struct mount *mount, bool was_up)
{
    const int fd = mount->client->dial != NULL ? dial_fd(mount->client->dial) : -1;
    if (fd >= 0 && (fd != mount->polled_fd || !was_up))
        poll_fd(mount, fd);
    mount->polled_fd = fd;
}

static void take_turn(struct mount *mount)
{
    struct client *client = mount->client;
    const bool was_up = client->up && !client->dropped;
    uint32_t wait_ms;
    client_turn(client, &wait_ms);
    poll_dial(mount, was_up && client->up);
    poll_probe(mount, client->move.probe);
    if (mount->has_news)
        count_news(mount);
    if (!mount->is_ready && client->ready) {
        mount->is_ready = true;
        opening--;
        tally->ready++;
    }
    const bool only_watches = client->up && wait_ms > LINK_ACK_MS;
    timer_wheel_cancel(&timers, &mount->timer);
    timer_wheel_advance(&timers, &mount->timer,
                        only_watches ? learner_deadline(client->learner) : clock_boot_ms() + wait_ms);
}

static void note_load(uint64_t now_ms)
{
    static uint64_t since_ms;
    static clock_t used_before;
    if (now_ms < since_ms + 1000)
        return;
    const clock_t used = clock();
    const size_t percent = (size_t)(used - used_before) / (CLOCKS_PER_SEC / 1000) * 100 / (now_ms - since_ms);
    size_t most = tally->busiest;
    while (percent > most && !atomic_compare_exchange_weak(&tally->busiest, &most, percent)) {
    }
    since_ms = now_ms;
    used_before = used;
}

static _Noreturn void serve_mounts(size_t count)
{
    struct mount *mounts = mem_array(count, sizeof *mounts), *mount;
    struct epoll_event events[EVENTS];
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    for (size_t opened = 0;;) {
        while (opened < count && opening < OPENING)
            open_mount(&mounts[opened++]);
        const uint64_t now_ms = clock_boot_ms();
        note_load(now_ms);
        for (int i = 0; i < EVENTS && (mount = timer_wheel_take(&timers, now_ms)) != NULL; i++)
            take_turn(mount);
        const uint64_t next_ms = number_max(timer_wheel_next_ms(&timers), now_ms);
        const int ready = epoll_wait(epoll_fd, events, EVENTS, (int)(next_ms - now_ms));
        for (int i = 0; i < ready; i++)
            take_turn(events[i].data.ptr);
    }
}

/* --- the process that writes and reports --- */

/* The writer loses its replica and its session like any client. Each of its requests may be repeated. */
static void call_until_done(struct client *writer, const struct request *request)
{
    struct result result;
    const uint64_t until_ms = clock_boot_ms() + PATIENCE_MS;
    int code;
    while (((code = client_call(writer, request, &result)) == ERR_NO_QUORUM || code == ERR_SESSION_EXPIRED ||
            code == ERR_OUTCOME_UNKNOWN) &&
           clock_boot_ms() < until_ms)
        usleep(10000);
    if (code != ERR_OK && code != ERR_EXISTS)
        bench_fail("bench_fleet: a request failed: %s", error_text(code));
}

static struct client *open_writer(void)
{
    char text[256] = "no replica takes the client";
    struct client *writer;
    struct client_options options = common;
    options.view = "";
    if (client_open(&options, &writer, text, sizeof text) != ERR_OK || client_wait_ready(writer, PATIENCE_MS) != ERR_OK)
        bench_fail("bench_fleet: the writer cannot connect. %s", text);
    struct request request = {.kind = OP_CREATE, .create = {.at = file, .kind = KIND_DIRECTORY, .mode = 0755}};
    request.create.at.path.len = strlen("fleet");
    call_until_done(writer, &request);
    request.create.at = file;
    request.create.kind = KIND_FILE;
    call_until_done(writer, &request);
    return writer;
}

/* The processes are forked before the writer has a thread, and begin when the pipe is closed. */
static int fork_mounts(size_t count)
{
    int gate[2];
    char text[256];
    struct rlimit files;
    if (descriptors_allow(text, sizeof text) != ERR_OK || getrlimit(RLIMIT_NOFILE, &files) != 0 || pipe(gate) != 0)
        bench_fail("bench_fleet: too few descriptors");
    const size_t each = (size_t)number_min(CLIENTS_EACH, files.rlim_cur / DESCRIPTORS_EACH);
    for (size_t first = 0; first < count; first += each) {
        if (fork() != 0)
            continue;
        close(gate[1]);
        if (read(gate[0], text, 1) != 0)
            _exit(1);
        serve_mounts((size_t)number_min(each, count - first));
    }
    return gate[1];
}

static void print_when_all(const atomic_size_t *counter, size_t count, double begun_us)
{
    for (; *counter < count; usleep(1000))
        if (bench_now_us() - begun_us > PATIENCE_MS * 1e3)
            bench_fail("bench_fleet: only %zu of %zu clients have got that far", (size_t)*counter, count);
    printf("%.0f\n", (bench_now_us() - begun_us) / 1e3);
}

static void change_file(struct client *writer, size_t count)
{
    tally->reached = 0;
    const struct edit edit = {.kind = EDIT_TRUNCATE, .offset = ++tally->wanted};
    const struct op_write write = {.at = file, .version = NO_VERSION_CHECK, .edits = &edit, .count = 1};
    const double begun_us = bench_now_us();
    call_until_done(writer, &(struct request){.kind = OP_WRITE, .write = write});
    print_when_all(&tally->reached, count, begun_us);
}

int main(int argc, char **argv)
{
    char text[256];
    if (argc != 4 && argc != 5)
        bench_fail("usage: bench_fleet SERVERS KEYFILE COUNT [SESSION_TIMEOUT_MS]");
    const size_t count = strtoul(argv[3], NULL, 10);
    common.servers = argv[1];
    common.session_timeout_ms = common.op_timeout_ms = argc == 5 ? (uint32_t)strtoul(argv[4], NULL, 10) : 0;
    if (keys_read(argv[2], &common.keys, text, sizeof text) != ERR_OK)
        bench_fail("bench_fleet: %s", text);
    tally = mmap(NULL, sizeof *tally, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (tally == MAP_FAILED)
        bench_fail("bench_fleet: no memory");
    setvbuf(stdout, NULL, _IOLBF, 0);
    const int gate = fork_mounts(count);
    struct client *writer = open_writer();
    const double begun_us = bench_now_us();
    close(gate);
    print_when_all(&tally->ready, count, begun_us);
    while (fgets(text, sizeof text, stdin) != NULL) {
        if (strcmp(text, "change\n") == 0)
            change_file(writer, count);
        else if (strcmp(text, "lost\n") == 0)
            printf("%zu\n", (size_t)tally->lost);
        else if (strcmp(text, "busiest\n") == 0)
            printf("%zu\n", (size_t)atomic_exchange(&tally->busiest, 0));
        else
            bench_fail("bench_fleet: no such command: %s", text);
    }
    client_close(writer);
    return 0;
}
