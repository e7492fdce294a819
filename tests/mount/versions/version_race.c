/* version_race WRITTEN-DIR READ-DIR READS - two readers race a writer, which changes files through another mount.
 *
 * Version v of a file consists of the number v, again and again, and its size follows from v. Each read must give one
 * whole version, with the size that fstat tells. It must not be older than a version that any reader had before.
 *
 * The program prints "halfway" after half of the reads. It makes the second half after SIGUSR1, and goes on reading in
 * between. Each half lasts until the readers have seen CHANGES changes. It exits with 1 at the first fault. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { READERS = 2, CHANGES = 100, MOST_WORDS = 5000, FILES = 5 };

static struct file {
    const char *name, *link; /* Readers alternate between the two names. */
    size_t most_words;
    bool renamed;
    _Atomic uint64_t seen;
} files[FILES] = {{"small", "small", 32, false, 0},
                  {"small-renamed", "small-renamed", 32, true, 0},
                  {"large", "large", MOST_WORDS, false, 0},
                  {"large-renamed", "large-renamed", MOST_WORDS, true, 0},
                  {"linked", "link", 600, false, 0}};

static const char *written_dir, *read_dir;
static _Atomic uint64_t reads, changes;
static _Atomic bool stopping;

static size_t words_of(const struct file *file, uint64_t version)
{
    return file->most_words - (size_t)(version * 2654435761u % (file->most_words / 2));
}

static const char *path_in(char path[PATH_MAX], const char *dir, const char *name)
{
    snprintf(path, PATH_MAX, "%s/%s", dir, name);
    return path;
}

static _Noreturn void fault(const char *name, const char *what, uint64_t value)
{
    printf("%s: %s %" PRIu64 ", after %" PRIu64 " reads\n", name, what, value, atomic_load(&reads));
    fflush(stdout);
    _exit(1);
}

/* A write may fail while there is no leader. The file then keeps its version. */
static bool write_version(const struct file *file, uint64_t version)
{
    static uint64_t words[MOST_WORDS];
    char path[PATH_MAX], target[PATH_MAX];
    const size_t count = words_of(file, version);
    for (size_t i = 0; i < count; i++)
        words[i] = version;
    const int fd =
        open(path_in(path, written_dir, file->renamed ? "new" : file->name), O_WRONLY | O_CREAT | O_TRUNC, 0644);
    if (fd < 0)
        return false;
    const bool written = write(fd, words, count * sizeof *words) == (ssize_t)(count * sizeof *words);
    return !close(fd) && written && (!file->renamed || !rename(path, path_in(target, written_dir, file->name)));
}

static void *write_all(void *arg)
{
    for (uint64_t version = 2; !stopping; version++)
        write_version(&files[version % FILES], version);
    return arg;
}

static uint64_t read_version(const struct file *file, const char *name)
{
    uint64_t words[MOST_WORDS + 1];
    char path[PATH_MAX];
    struct stat attr;
    size_t len = 0;
    ssize_t got;
    const int fd = open(path_in(path, read_dir, name), O_RDONLY);
    if (fd < 0 || fstat(fd, &attr))
        fault(name, "open or fstat fails with errno", (uint64_t)errno);
    while ((got = read(fd, (char *)words + len, sizeof words - len < 8192 ? sizeof words - len : 8192)) > 0)
        len += (size_t)got;
    if (got < 0)
        fault(name, "read fails with errno", (uint64_t)errno);
    close(fd);
    if (len < sizeof *words || len != words_of(file, words[0]) * sizeof *words || len != (size_t)attr.st_size)
        fault(name, "a torn read has the size", len);
    for (size_t i = 1; i < len / sizeof *words; i++)
        if (words[i] != words[0])
            fault(name, "a read is torn at word", i);
    return words[0];
}

static void *read_all(void *arg)
{
    for (uint64_t turn = 0; !stopping; turn++, reads++) {
        struct file *file = &files[turn / 2 % FILES];
        const char *name = turn % 2 ? file->link : file->name;
        uint64_t before = file->seen;
        const uint64_t version = read_version(file, name);
        if (version < before)
            fault(name, "a read goes back to version", version);
        while (before < version && !atomic_compare_exchange_weak(&file->seen, &before, version))
            continue;
        changes += before < version;
    }
    return arg;
}

static void await_progress(uint64_t more_reads)
{
    const uint64_t enough_reads = reads + more_reads, enough_changes = changes + CHANGES;
    while (reads < enough_reads || changes < enough_changes)
        poll(NULL, 0, 10);
}

static void plant_files(void)
{
    char path[PATH_MAX], other[PATH_MAX];
    for (const struct file *file = files; file < files + FILES; file++) {
        if (!write_version(file, 1))
            fault(file->name, "the first write fails with errno", (uint64_t)errno);
        if (strcmp(file->link, file->name) != 0 &&
            link(path_in(path, written_dir, file->name), path_in(other, written_dir, file->link)))
            fault(file->link, "link fails with errno", (uint64_t)errno);
    }
    const int fd = open(read_dir, O_RDONLY | O_DIRECTORY);
    if (fd < 0 || fsync(fd))
        fault(read_dir, "sync fails with errno", (uint64_t)errno);
    close(fd);
}

int main(int argc, char **argv)
{
    pthread_t threads[READERS + 1];
    sigset_t go_on;
    int number;
    if (argc != 4)
        return 2;
    written_dir = argv[1];
    read_dir = argv[2];
    const uint64_t half = strtoull(argv[3], NULL, 10) / 2;
    sigemptyset(&go_on);
    sigaddset(&go_on, SIGUSR1);
    sigprocmask(SIG_BLOCK, &go_on, NULL);
    plant_files();
    for (int i = 0; i <= READERS; i++)
        if (pthread_create(&threads[i], NULL, i ? read_all : write_all, NULL))
            return 2;
    await_progress(half);
    puts("halfway");
    fflush(stdout);
    sigwait(&go_on, &number);
    await_progress(half);
    stopping = true;
    for (int i = 0; i <= READERS; i++)
        pthread_join(threads[i], NULL);
    printf("%" PRIu64 " reads saw %" PRIu64 " changes\n", atomic_load(&reads), atomic_load(&changes));
    return 0;
}
