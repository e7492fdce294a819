/* bench_links SERVERS PID KIND COUNT SECONDS - prints a replica's processor time for one write, in µs, while COUNT
 * mounts are connected. The replica's idle load is subtracted. PID is pactd's; KIND:
 *
 *   elsewhere  the mounts subscribe to another directory
 *   there      they subscribe to the directory that is written to
 *   whole      they receive the whole log, like mounts of the first release */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "fs/client/client.h"
#include "tests/bench/bench.h"

enum {
    OPEN_WAIT_MS = 60000,
    SETTLE_US = 500000,
    SETTLE_TIMES = 30,
    CLIENTS_EACH = 200, /* for each process, because nanomsg allows 512 sockets */
};

/* Returns a process's processor time in µs. It reads schedstat, because the ticks in stat are too coarse. */
static double processor_us(const char *pid)
{
    char path[64];
    unsigned long long ns = 0;
    /* This covers the main thread, which runs the replica's loop. */
    snprintf(path, sizeof path, "/proc/%.16s/schedstat", pid);
    FILE *file = fopen(path, "re");
    if (!file || fscanf(file, "%llu", &ns) != 1)
        bench_fail("%s cannot be read", path);
    fclose(file);
    return (double)ns / 1000;
}

static struct client *open_client(const char *servers, const char *view)
{
    struct client *client;
    char text[256];
    const struct client_options options = {.servers = servers, .view = view, .session_timeout_ms = 60000};
    int code = client_open(&options, &client, text, sizeof text);
    if (code || (code = client_wait_ready(client, OPEN_WAIT_MS)))
        bench_fail("a client cannot connect: %s", error_text(code));
    return client;
}

static void must(struct client *client, const struct request *request)
{
    struct result result;
    int code = client_call(client, request, &result);
    if (code && code != ERR_EXISTS)
        bench_fail("a request failed: %s", error_text(code));
}

static void make_places(struct client *client)
{
    static const char *const paths[] = {"held", "busy"};
    struct request request = {.kind = OP_CREATE, .create = {.kind = KIND_DIRECTORY, .mode = 0755}};
    for (size_t i = 0; i < 2; i++) {
        request.create.at = (struct where){ROOT_ID, {paths[i], strlen(paths[i])}};
        must(client, &request);
    }
    request.create.kind = KIND_FILE;
    request.create.at.path = (struct bytes){"busy/file", strlen("busy/file")};
    must(client, &request);
}

/* Starts `count` idle clients, in processes that end with this one. */
static void open_mounts(const char *servers, const char *view, size_t count)
{
    int ready[2];
    char byte;
    if (pipe(ready))
        bench_fail("no pipe");
    for (size_t opened = 0; opened < count; opened += CLIENTS_EACH) {
        if (fork() == 0) {
            prctl(PR_SET_PDEATHSIG, SIGKILL);
            for (size_t i = opened; i < count && i < opened + CLIENTS_EACH; i++)
                open_client(servers, view);
            if (write(ready[1], "r", 1) == 1)
                pause();
            _exit(1);
        }
        if (read(ready[0], &byte, 1) != 1)
            bench_fail("no mounts");
    }
}

static uint64_t write_for(struct client *client, double seconds)
{
    static const char value[BENCH_VALUE_BYTES] = "v";
    const struct edit edits[] = {{.kind = EDIT_TRUNCATE}, {.kind = EDIT_PUT, .data = {value, sizeof value}}};
    const struct request request = {.kind = OP_WRITE,
                                    .write = {.at = {ROOT_ID, {"busy/file", strlen("busy/file")}},
                                              .version = NO_VERSION_CHECK,
                                              .edits = edits,
                                              .count = 2}};
    const double until_us = bench_now_us() + seconds * 1e6;
    uint64_t count = 0;
    for (; bench_now_us() < until_us; count++)
        must(client, &request);
    return count;
}

/* Waits, and returns the processor time that the replica used meanwhile. */
static double idle_for(const char *pid, double seconds)
{
    const double from_us = processor_us(pid);
    usleep((useconds_t)(seconds * 1e6));
    return processor_us(pid) - from_us;
}

int main(int argc, char **argv)
{
    if (argc != 6)
        bench_fail("usage: bench_links SERVERS PID elsewhere|there|whole COUNT SECONDS");
    const char *pid = argv[2], *kind = argv[3];
    const size_t count = strtoul(argv[4], NULL, 10);
    const double seconds = strtod(argv[5], NULL);
    const char *view = !strcmp(kind, "whole") ? NULL : !strcmp(kind, "there") ? "/busy" : "/held";
    if (fork() == 0) {
        make_places(open_client(argv[1], "/"));
        _exit(0);
    }
    wait(NULL);
    open_mounts(argv[1], view, count);
    struct client *writer = open_client(argv[1], "/held");
    usleep(SETTLE_US);
    double idle_us = idle_for(pid, seconds);
    /* The replica may still be sending the clients their trees. */
    for (int i = 0; i < SETTLE_TIMES && idle_us > seconds * 1e6 / 4; i++)
        idle_us = idle_for(pid, seconds);
    const double from_us = processor_us(pid);
    const uint64_t writes = write_for(writer, seconds);
    printf("%.1f µs a write, %" PRIu64 " writes, idle %.2f %%\n",
           (processor_us(pid) - from_us - idle_us) / (double)writes, writes, idle_us / seconds / 1e4);
    fflush(stdout);
    _exit(0); /* The sessions of the clients will expire. */
}
