/* bench_sessions PORT PID SESSIONS WATCHES same|own SECONDS - measures what idle clients cost pactd or ZooKeeper. It
 * opens SESSIONS sessions with WATCHES watches each, on the same paths or on paths of their own. The sessions then only
 * ping, three times in their timeout of 10 s. The output is one line: the server's resident memory in MiB, its
 * processor load in %, and the ms from a change until the last watcher gets the event (0 with "own"). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/bench/bench.h"
#include "tests/support/crowd.h"

enum { AT_ONCE = 64, AFTERMATH_S = 3 /* The load just after the start is not measured. */ };

static FILE *open_of(const char *pid, const char *name)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%s/%s", pid, name);
    FILE *file = fopen(path, "r");
    if (file == NULL)
        bench_fail("bench_sessions: %s: %s", path, strerror(errno));
    return file;
}

static double processor_s(const char *pid)
{
    unsigned long user = 0, system = 0;
    FILE *file = open_of(pid, "stat");
    const int got =
        fscanf(file, "%*d (%*[^)]) %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %lu %lu", &user, &system); /* proc(5) */
    fclose(file);
    return got == 2 ? (double)(user + system) / (double)sysconf(_SC_CLK_TCK) : 0;
}

static double resident_mib(const char *pid)
{
    unsigned long pages = 0;
    FILE *file = open_of(pid, "statm");
    const int got = fscanf(file, "%*u %lu", &pages);
    fclose(file);
    return got == 1 ? (double)pages * (double)sysconf(_SC_PAGESIZE) / (1 << 20) : 0;
}

static void idle_for(struct crowd *crowd, double seconds)
{
    for (const double until_us = bench_now_us() + seconds * 1e6; bench_now_us() < until_us;)
        crowd_go_on(crowd);
}

/* Changes a watched znode, and returns the time until the last client has its event. */
static double change_ms(struct crowd *crowd)
{
    const double begun_us = bench_now_us();
    crowd_change(crowd, 1);
    while (crowd->told < crowd->count)
        crowd_go_on(crowd);
    return (bench_now_us() - begun_us) / 1e3;
}

int main(int argc, char **argv)
{
    if (argc != 7)
        bench_fail("usage: bench_sessions PORT PID SESSIONS WATCHES same|own SECONDS");
    const char *pid = argv[2];
    struct crowd crowd = {.port = (uint16_t)atoi(argv[1]),
                          .count = (unsigned)atoi(argv[3]),
                          .watches = (unsigned)atoi(argv[4]),
                          .own = strcmp(argv[5], "own") == 0,
                          .at_once = AT_ONCE};
    crowd_gather(&crowd);
    idle_for(&crowd, AFTERMATH_S);
    const double begun_s = processor_s(pid), begun_us = bench_now_us();
    idle_for(&crowd, atof(argv[6]));
    const double share = (processor_s(pid) - begun_s) / (bench_now_us() - begun_us) * 1e6;
    printf("%.0f %.1f", resident_mib(pid), 100 * share);
    printf(" %.1f\n", crowd.own ? 0 : change_ms(&crowd));
    crowd_leave(&crowd);
    return 0;
}
