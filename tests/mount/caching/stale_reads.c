/* stale_reads WAY WRITER-DIR READER-DIR ROUNDS [RELAY-PID] - changes a file through one mount, and reads it through
 * another as soon as the change has returned. A second thread reads the file while the change is under way.
 *
 * A read is stale if it shows less than the last value whose change had returned before its open. The program prints
 * the number of stale reads, of reads right after a change, and of the other thread's reads. Any failed call ends it
 * with status 1. With RELAY-PID, fsx_relay is told to hold the reader's updates back before each change. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { WAY = 1, WRITER, READER, ROUNDS, RELAY }; /* the arguments */
enum {
    /* A path that was just out of date is not cached for a while, so the rounds move on to new directories. */
    ROUNDS_IN_PLACE = 4,
    PATH_BYTES = 4096,
    MAX_DELAY_US = 1000, /* The second thread reads at most so long after a change has begun. */
};

static char **arguments;
static pid_t relay;
static _Atomic long begun, returned; /* The values of the last change that has begun, and that has returned. */
static _Atomic long stale;
static _Atomic bool is_over;
static sem_t beginnings;

static void must(bool has_worked, const char *what)
{
    if (has_worked)
        return;
    fprintf(stderr, "stale_reads: %s, value %ld: %s: %s\n", arguments[WAY], begun, what, strerror(errno));
    _exit(1);
}

/* --- the ways to give live/f a new value, in the working directory --- */

static void put(const char *path, long value)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0644);
    must(fd >= 0 && write(fd, &value, sizeof value) == sizeof value && !close(fd), path);
}

static void exchange(void)
{
    must(!renameat2(AT_FDCWD, "next", AT_FDCWD, "live", RENAME_EXCHANGE), "exchange");
}

static void in_place(long value)
{
    put("live/f", value);
}

static void by_rename(long value)
{
    put("live/new", value);
    must(!rename("live/new", "live/f"), "rename");
}

/* This also serves where `live` and `next` are symlinks. */
static void by_directory(long value)
{
    put("next/f", value);
    exchange();
}

static void by_new_directory(long value)
{
    by_directory(value);
    must(!unlink("next/f") && !rmdir("next") && !mkdir("next", 0755), "removing the old directory");
}

/* The file's oldest name lies outside the directory that moves. */
static void by_linked_directory(long value)
{
    char name[32];
    snprintf(name, sizeof name, "%ld", value);
    put(name, value);
    must((!unlink("next/f") || errno == ENOENT) && !link(name, "next/f"), "link");
    exchange();
}

static const struct way {
    const char *name;
    void (*change)(long value);
    bool has_symlinks;
    bool removes; /* An open during the change may find its directory empty, as on a local disk. */
} ways[] =
    {
        {"place", in_place, false, false},         {"rename", by_rename, false, false},
        {"directory", by_directory, false, false}, {"removed", by_new_directory, false, true},
        {"symlink", by_directory, true, false},    {"link", by_linked_directory, false, true},
},
  *way;

/* --- rounds --- */

static void name_place(char path[PATH_BYTES], int side, long value, const char *rest)
{
    snprintf(path, PATH_BYTES, "%s/%s-%ld%s", arguments[side], way->name, value / (ROUNDS_IN_PLACE + 1), rest);
}

static void begin_place(long value)
{
    char path[PATH_BYTES];
    name_place(path, WRITER, value, "");
    must(!mkdir(path, 0755) && !chdir(path), path);
    if (way->has_symlinks)
        must(!mkdir("a", 0755) && !mkdir("b", 0755) && !symlink("a", "live") && !symlink("b", "next"), "symlink");
    else
        must(!mkdir("live", 0755) && !mkdir("next", 0755), "mkdir");
    put("live/f", value);
}

/* Returns whether the read has found the file. */
static bool read_newest(void)
{
    const long least = returned;
    char path[PATH_BYTES];
    long value = -1;
    name_place(path, READER, least, "/live/f");
    const int fd = open(path, O_RDONLY);
    if (fd < 0 && errno == ENOENT && way->removes && begun != least)
        return false;
    must(fd >= 0 || errno == ENOENT, path);
    must(fd < 0 || (read(fd, &value, sizeof value) == sizeof value && !close(fd)), "read");
    if (value < least && stale++ < 10)
        fprintf(stderr, "stale_reads: %s has %ld instead of %ld\n", path, value, least);
    return true;
}

static void *read_meanwhile(void *count)
{
    while (!sem_wait(&beginnings) && !is_over) {
        usleep((useconds_t)(begun * 137 % MAX_DELAY_US));
        *(long *)count += read_newest();
    }
    return NULL;
}

/* Returns whether the value was a change, and not the first of a new place. */
static bool play(long value)
{
    const bool changes = value % (ROUNDS_IN_PLACE + 1) != 0;
    must(!relay || !kill(relay, SIGUSR1), "kill");
    begun = value;
    sem_post(&beginnings);
    if (changes)
        way->change(value);
    else
        begin_place(value);
    returned = value;
    read_newest();
    return changes;
}

int main(int argc, char **argv)
{
    long rounds = 0, other_reads = 0;
    pthread_t reader;
    arguments = argv;
    for (size_t i = 0; argc > ROUNDS && i < sizeof ways / sizeof *ways; i++)
        if (!strcmp(ways[i].name, argv[WAY]))
            way = &ways[i];
    relay = argc > RELAY ? (pid_t)strtol(argv[RELAY], NULL, 10) : 0;
    if (!way || relay < 0)
        return 2;
    sem_init(&beginnings, 0, 0);
    play(0);
    must(!pthread_create(&reader, NULL, read_meanwhile, &other_reads), "pthread_create");
    for (long value = 1, wanted = strtol(argv[ROUNDS], NULL, 10); rounds < wanted; value++)
        rounds += play(value);
    is_over = true;
    sem_post(&beginnings);
    pthread_join(reader, NULL);
    printf("%ld %ld %ld\n", stale, rounds, other_reads);
    return 0;
}
