/* bench_mount OPERATION DIR PROCESSES SECONDS - what programs pay for ordinary calls in a mounted directory.
 *
 *   write    open (O_TRUNC), write of 256 bytes, close, on a file of one's own: durable when close returns
 *   create   create with 256 bytes, close, unlink
 *   mkdir    mkdir, rmdir
 *   stat     stat of a file
 *   cat      open, read of 256 bytes, close
 *   read     the same of DIR/file, which exists already, so that DIR may be read-only
 *   lock     flock and unlock of an open file that nobody else wants
 *   ask      a single request to the daemon: an attribute of an open file
 *   disk     what a log does for each write, in any directory: 512 bytes past the page cache, and fdatasync
 *
 * Each process has a directory of its own in DIR. With `siblings` as a further argument, all processes work in DIR.
 *
 * bench_mount OPERATION DIR-A DIR-B COUNT turns - one process does the operation so many times in each of two mounts, a
 * few at a time, so that the machine's changes of pace meet both alike. Prints the two medians in us. One more:
 *
 *   look     the first look into a directory that `bench_mount sights DIR COUNT` made elsewhere: a listing, a file read
 *
 * bench_mount produce|queue DIR PROCESSES SECONDS plain|txn - see bench_queue; by plain calls, or through .pact/txn.
 *
 * bench_mount sequence DIR,DIR... PROCESSES SECONDS plain|txn - all make empty sequential entries in one new directory,
 * by mkdir or through .pact/txn. Each DIR is the same directory in another mount, and the processes take them in turn.
 *
 * bench_mount fair DIR,DIR... PROCESSES SECONDS - all take and release one fair lock, by mkdir and .pact/turn.
 *
 * bench_mount event DIR-A DIR-B COUNT - from the call of close() in one mount to the inotify event in another.
 * bench_mount handover DIR-A DIR-B COUNT - from the call of flock(LOCK_UN) in one mount to the lock in another, where a
 * process waits for it. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "tests/bench/bench.h"

struct place {
    char dir[PATH_MAX - 16], file[PATH_MAX], made[PATH_MAX];
    int fd;     /* of the file */
    int sights; /* that have not been looked into */
    struct bench_log log;
};

static int write_file(const char *path, int flags)
{
    int fd = open(path, O_WRONLY | O_CREAT | flags, 0644);
    if (fd < 0)
        return -1;
    int failed = write(fd, bench_value(), BENCH_VALUE_BYTES) != BENCH_VALUE_BYTES;
    return close(fd) != 0 || failed ? -1 : 0;
}

static void *begin(const void *arg, unsigned process)
{
    struct place *place = calloc(1, sizeof *place);
    snprintf(place->dir, sizeof place->dir, "%s/p%u", (const char *)arg, process);
    snprintf(place->file, sizeof place->file, "%s/file", place->dir);
    snprintf(place->made, sizeof place->made, "%s/made", place->dir);
    if ((mkdir(place->dir, 0755) != 0 && errno != EEXIST) || write_file(place->file, O_TRUNC) != 0) {
        perror(place->file);
        free(place);
        return NULL;
    }
    place->fd = -1;
    return place;
}

/* The file is only kept open in the rows that need a descriptor. In other rows the peers have no reader either. */
static int descriptor_of(struct place *place)
{
    if (place->fd < 0)
        place->fd = open(place->file, O_RDONLY | O_CLOEXEC);
    return place->fd;
}

static void end(void *context)
{
    struct place *place = context;
    if (place->fd >= 0)
        close(place->fd);
    unlink(place->file);
    rmdir(place->dir);
    free(place);
}

static void *begin_sibling(const void *directory, unsigned process)
{
    struct place *place = calloc(1, sizeof *place);
    snprintf(place->file, sizeof place->file, "%s/file%u", (const char *)directory, process);
    snprintf(place->made, sizeof place->made, "%s/made%u", (const char *)directory, process);
    if (write_file(place->file, O_TRUNC) != 0)
        perror(place->file); /* The first step then fails the run. */
    return place;
}

static void end_sibling(void *context)
{
    unlink(((struct place *)context)->file);
    free(context);
}

static int step_write(void *context)
{
    return write_file(((struct place *)context)->file, O_TRUNC);
}

static int step_create(void *context)
{
    struct place *place = context;
    return write_file(place->made, O_EXCL) != 0 || unlink(place->made) != 0;
}

static int step_mkdir(void *context)
{
    struct place *place = context;
    return mkdir(place->made, 0755) != 0 || rmdir(place->made) != 0;
}

static int step_stat(void *context)
{
    struct stat attr;
    return stat(((struct place *)context)->file, &attr);
}

static int read_file(const char *path)
{
    char value[BENCH_VALUE_BYTES * 2];
    int fd = open(path, O_RDONLY);
    if (fd < 0)
        return -1;
    ssize_t got = read(fd, value, sizeof value);
    close(fd);
    return got != BENCH_VALUE_BYTES;
}

static int step_cat(void *context)
{
    return read_file(((struct place *)context)->file);
}

static void *begin_read(const void *arg, unsigned process)
{
    struct place *place = calloc(1, sizeof *place);
    (void)process;
    snprintf(place->file, sizeof place->file, "%s/file", (const char *)arg);
    return place;
}

static int lock(void *context)
{
    return flock(descriptor_of(context), LOCK_EX);
}

static int unlock(void *context)
{
    return flock(descriptor_of(context), LOCK_UN);
}

static int step_lock(void *context)
{
    return lock(context) != 0 || unlock(context) != 0;
}

static int step_ask(void *context)
{
    char text[32];
    return fgetxattr(descriptor_of(context), "user.pact.version", text, sizeof text) <= 0;
}

static void *begin_log(const void *arg, unsigned process)
{
    struct place *place = begin(arg, process);
    return place != NULL && bench_log_open(&place->log, place->file) == 0 ? place : NULL;
}

static int step_disk(void *context)
{
    return bench_log_write(&((struct place *)context)->log);
}

static void end_log(void *context)
{
    bench_log_close(&((struct place *)context)->log);
    end(context);
}

static void *begin_queue(const void *directory, unsigned process)
{
    struct place *place = calloc(1, sizeof *place);
    (void)process;
    place->fd = chdir(directory) == 0 ? open(".pact/txn", O_RDWR | O_CLOEXEC) : -1;
    if (place->fd < 0)
        bench_fail("bench_mount: %s: %s", (const char *)directory, strerror(errno));
    return place;
}

/* No plain call returns the number of a {seq}, so the producer numbers its items, as etcd's producer does. */
static int put_plainly(void *context, char name[BENCH_NAME_BYTES])
{
    static unsigned items;
    (void)context;
    snprintf(name, BENCH_NAME_BYTES, "item-%d-%u", getpid(), items++);
    return write_file(name, O_EXCL);
}

static int take_plainly(void *context, const char *name)
{
    (void)context;
    return read_file(name) != 0 || unlink(name) != 0;
}

/* Commits the line in place->made, and leaves the result there. */
static int commit_line(struct place *place)
{
    const ssize_t len = write(place->fd, place->made, strlen(place->made)) < 0
                            ? 0
                            : read(place->fd, place->made, sizeof place->made - 1);
    place->made[len > 0 ? len : 0] = '\0';
    return strncmp(place->made, "1 done", strlen("1 done"));
}

static int put_by_txn(void *context, char name[BENCH_NAME_BYTES])
{
    struct place *place = context;
    snprintf(place->made, sizeof place->made, "create -s item- %.*s\n", BENCH_VALUE_BYTES, bench_value());
    return commit_line(place) != 0 || sscanf(place->made, "%*[^/]/%47s", name) != 1;
}

static int take_by_txn(void *context, const char *name)
{
    struct place *place = context;
    snprintf(place->made, sizeof place->made, "rm %s\n", name);
    return read_file(name) != 0 || commit_line(place) != 0;
}

/* The entries stay, so each run has its own directory. */
static void *begin_sequence(const void *directories, unsigned process)
{
    char line[PATH_MAX];
    snprintf(line, sizeof line, "%s/line-%d", bench_server(directories, process), getppid());
    if (mkdir(line, 0755) != 0 && errno != EEXIST) {
        perror(line);
        return NULL;
    }
    return begin_queue(line, process);
}

static int step_sequence_plainly(void *context)
{
    (void)context;
    return mkdir("job-{seq}", 0755);
}

static int step_sequence_by_txn(void *context)
{
    struct place *place = context;
    snprintf(place->made, sizeof place->made, "create -s job-\n");
    return commit_line(place);
}

static int measure_sequence(const char *directories, unsigned processes, double seconds, const char *way)
{
    static const struct bench_step ways[] = {
        {"plain", step_sequence_plainly}, {"txn", step_sequence_by_txn}, {NULL, NULL}};
    const struct bench_work work = {begin_sequence, bench_step(ways, way), free, directories};
    if (work.step == NULL)
        bench_fail("bench_mount: '%s' is neither plain nor txn", way);
    return bench_run(&work, processes, seconds);
}

/* Opens the turn of the entry whose name has this end. Returns -1 if there is none. */
static int open_turn(const char *end_of_name)
{
    char path[PATH_MAX] = "";
    DIR *line = opendir(".");
    for (const struct dirent *entry; line != NULL && !*path && (entry = readdir(line)) != NULL;)
        if (strstr(entry->d_name, end_of_name) != NULL)
            snprintf(path, sizeof path, "%s/.pact/turn", entry->d_name);
    if (line != NULL)
        closedir(line);
    return open(path, O_RDONLY | O_CLOEXEC);
}

static int step_fair_lock(void *context)
{
    static unsigned jobs;
    char me[32], name[64];
    (void)context;
    snprintf(me, sizeof me, "-%d-%u.", getpid(), jobs++);
    snprintf(name, sizeof name, "{seq}{owner=%d}%s", getpid(), me);
    const int turn = mkdir(name, 0755) == 0 ? open_turn(me) : -1;
    if (turn < 0)
        return 1;
    const bool failed = flock(turn, LOCK_EX) != 0 || flock(turn, LOCK_UN) != 0;
    return close(turn) != 0 || failed;
}

/* The watcher: it reads events as they come, and says when. */
struct watcher {
    int watch;
    sem_t seen;
    double seen_us;
};

static void *read_events(void *arg)
{
    struct watcher *watcher = arg;
    char events[4096];
    while (read(watcher->watch, events, sizeof events) > 0) {
        watcher->seen_us = bench_now_us();
        sem_post(&watcher->seen);
    }
    bench_fail("bench_mount: cannot read events");
}

/* The file's creation may be announced still. */
static void drain(int watch)
{
    char events[4096];
    struct pollfd ready = {.fd = watch, .events = POLLIN};
    while (poll(&ready, 1, 100) == 1)
        if (read(watch, events, sizeof events) <= 0)
            return;
}

static void wait_seen(struct watcher *watcher)
{
    struct timespec until;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += 5;
    if (sem_timedwait(&watcher->seen, &until) != 0)
        bench_fail("bench_mount: no event within 5 s");
}

static int measure_events(const char *a, const char *b, int count)
{
    char here[PATH_MAX], there[PATH_MAX];
    struct bench_latencies latencies = {0};
    struct watcher watcher = {.watch = inotify_init1(IN_CLOEXEC)};
    pthread_t thread;
    snprintf(here, sizeof here, "%s/event", a);
    snprintf(there, sizeof there, "%s/event", b);
    if (write_file(here, O_TRUNC) != 0)
        bench_fail("bench_mount: %s: %s", here, strerror(errno));
    for (int tries = 0; access(there, F_OK) != 0; tries++) {
        if (tries == 5000)
            bench_fail("bench_mount: %s does not show up in the second mount", there);
        usleep(1000);
    }
    if (inotify_add_watch(watcher.watch, there, IN_MODIFY) < 0)
        bench_fail("bench_mount: %s: %s", there, strerror(errno));
    drain(watcher.watch);
    sem_init(&watcher.seen, 0, 0);
    if (pthread_create(&thread, NULL, read_events, &watcher) != 0)
        bench_fail("bench_mount: no thread");
    double begun = bench_now_us();
    for (int i = 0; i < count; i++) {
        int fd = open(here, O_WRONLY);
        if (fd < 0 || pwrite(fd, &i, sizeof i, 0) != sizeof i)
            bench_fail("bench_mount: %s: %s", here, strerror(errno));
        double closed = bench_now_us();
        if (close(fd) != 0)
            bench_fail("bench_mount: close: %s", strerror(errno));
        wait_seen(&watcher);
        bench_add(&latencies, watcher.seen_us - closed);
    }
    bench_print(&latencies, (bench_now_us() - begun) / 1e6);
    return unlink(here);
}

static int make_directory(const char *directory)
{
    char file[PATH_MAX];
    snprintf(file, sizeof file, "%s/file", directory);
    return mkdir(directory, 0755) != 0 || write_file(file, O_EXCL) != 0;
}

static int make_sights(const char *directory, int count)
{
    char path[PATH_MAX - 16];
    for (int i = 0; i < count; i++) {
        snprintf(path, sizeof path, "%s/sight-%d", directory, i);
        if (make_directory(path) != 0)
            bench_fail("bench_mount: %s: %s", path, strerror(errno));
    }
    return 0;
}

/* Goes from the last to the first, since a mount reads ahead in the other direction. */
static int step_look(void *context)
{
    struct place *place = context;
    char directory[PATH_MAX];
    snprintf(directory, sizeof directory, "%.4000s/../sight-%d", place->dir, --place->sights);
    DIR *names = opendir(directory);
    if (names == NULL)
        return -1;
    while (readdir(names) != NULL)
        ;
    closedir(names);
    snprintf(place->made, sizeof place->made, "%.4000s/file", directory);
    return read_file(place->made);
}

/* The order is A B B A, so that neither always follows the other. */
static int measure_in_turns(int (*step)(void *context), const char *a, const char *b, int count)
{
    enum { AT_A_TIME = 10 };
    static struct bench_latencies latencies[2];
    struct place *places[2] = {begin(a, 0), begin(b, 0)};
    if (places[0] == NULL || places[1] == NULL || count % AT_A_TIME != 0)
        bench_fail("bench_mount: needs two directories, and a multiple of %d", AT_A_TIME);
    places[0]->sights = places[1]->sights = count;
    for (int i = 0; i < 2 * count; i++) {
        const int side = (i / AT_A_TIME + 1) / 2 % 2;
        const double from = bench_now_us();
        if (step(places[side]) != 0)
            bench_fail("bench_mount: %s: %s", places[side]->dir, strerror(errno));
        bench_add(&latencies[side], bench_now_us() - from);
    }
    printf("%.2f %.2f\n", bench_quantile(&latencies[0], 0.5), bench_quantile(&latencies[1], 0.5));
    end(places[0]);
    end(places[1]);
    return 0;
}

static void *begin_handover(const void *directories, unsigned process)
{
    struct place *place = calloc(1, sizeof *place);
    snprintf(place->dir, sizeof place->dir, "%s", ((char *const *)directories)[process]);
    snprintf(place->file, sizeof place->file, "%s/handover", place->dir);
    place->fd = open(place->file, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    return place;
}

/* Whether somebody waits for a lock, as the directory's .pact/locks tells. */
static bool has_waiter(void *context)
{
    char locks[PATH_MAX], text[4096];
    snprintf(locks, sizeof locks, "%s/.pact/locks", ((struct place *)context)->dir);
    int fd = open(locks, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? -1 : read(fd, text, sizeof text - 1);
    if (len < 0)
        bench_fail("bench_mount: %s: %s", locks, strerror(errno));
    close(fd);
    text[len] = '\0';
    return strstr(text, " waits ");
}

int main(int argc, char **argv)
{
    static const struct bench_step steps[] = {{"write", step_write}, {"create", step_create}, {"mkdir", step_mkdir},
                                              {"stat", step_stat},   {"cat", step_cat},       {"lock", step_lock},
                                              {"ask", step_ask},     {"disk", step_disk},     {NULL, NULL}};
    static const struct bench_queue plain = {put_plainly, take_plainly}, txn = {put_by_txn, take_by_txn};
    if (argc == 6 && bench_is_queue(argv[1]))
        return bench_queue(argv[1], &(struct bench_work){.begin = begin_queue, .end = free, .arg = argv[2]},
                           strcmp(argv[5], "txn") == 0 ? &txn : &plain, (unsigned)atoi(argv[3]), atof(argv[4]));
    if (argc == 6 && strcmp(argv[1], "sequence") == 0)
        return measure_sequence(argv[2], (unsigned)atoi(argv[3]), atof(argv[4]), argv[5]);
    if (argc == 5 && strcmp(argv[1], "fair") == 0)
        return bench_run(&(struct bench_work){begin_sequence, step_fair_lock, free, argv[2]}, (unsigned)atoi(argv[3]),
                         atof(argv[4]));
    if (argc == 4 && strcmp(argv[1], "sights") == 0)
        return make_sights(argv[2], atoi(argv[3]));
    if (argc == 6 && strcmp(argv[1], "look") == 0)
        return measure_in_turns(step_look, argv[2], argv[3], atoi(argv[4]));
    if (argc == 6 && bench_step(steps, argv[1]) != NULL && strcmp(argv[5], "siblings") == 0)
        return bench_run(&(struct bench_work){begin_sibling, bench_step(steps, argv[1]), end_sibling, argv[2]},
                         (unsigned)atoi(argv[3]), atof(argv[4]));
    if (argc == 6 && bench_step(steps, argv[1]) != NULL)
        return measure_in_turns(bench_step(steps, argv[1]), argv[2], argv[3], atoi(argv[4]));
    if (argc != 5)
        bench_fail("usage: bench_mount write|create|mkdir|stat|cat|read|lock|ask|disk DIR PROCESSES SECONDS\n"
                   "       bench_mount write|create|mkdir DIR PROCESSES SECONDS siblings\n"
                   "       bench_mount OPERATION|look DIR-A DIR-B COUNT turns\n"
                   "       bench_mount produce|queue DIR PROCESSES SECONDS plain|txn\n"
                   "       bench_mount sequence DIR,DIR... PROCESSES SECONDS plain|txn\n"
                   "       bench_mount fair DIR,DIR... PROCESSES SECONDS\n"
                   "       bench_mount sights DIR COUNT\n"
                   "       bench_mount event|handover DIR-A DIR-B COUNT");
    if (strcmp(argv[1], "event") == 0)
        return measure_events(argv[2], argv[3], atoi(argv[4]));
    if (strcmp(argv[1], "handover") == 0)
        return bench_handover(&(struct bench_work){.begin = begin_handover, .end = free, .arg = &argv[2]},
                              &(struct bench_lock){lock, unlock, has_waiter}, atoi(argv[4]));
    struct bench_work work = {.begin = begin, .step = bench_step(steps, argv[1]), .end = end, .arg = argv[2]};
    if (strcmp(argv[1], "read") == 0)
        work = (struct bench_work){.begin = begin_read, .step = step_cat, .end = free, .arg = argv[2]};
    if (work.step == NULL)
        bench_fail("bench_mount: no operation '%s'", argv[1]);
    if (work.step == step_disk) {
        work.begin = begin_log;
        work.end = end_log;
    }
    return bench_run(&work, (unsigned)atoi(argv[3]), atof(argv[4]));
}
