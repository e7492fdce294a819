/* All processes on one host see the same content in a mapped file with staged writes. Two processes take turns to
 * write, store through a shared mapping, truncate and read. Each must see what a plain array of bytes holds.
 *
 *   mapped FILE SEED COUNT     prints the file's final content */
#include <assert.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { FILE_BYTES = 64 * 1024, PAGE = 4096 };

/* The model is in memory that both processes share. */
struct model {
    size_t size;
    unsigned char bytes[FILE_BYTES];
};

static void expect(const char *what, long at, long expected, long got)
{
    if (expected == got)
        return;
    printf("operation %ld: %s: expected %ld, got %ld\n", at, what, expected, got);
    fflush(stdout);
    _exit(1);
}

static void resize(struct model *model, size_t size)
{
    if (size > model->size)
        memset(model->bytes + model->size, 0, size - model->size);
    model->size = size;
}

static size_t some_len(const struct model *model, size_t offset, size_t most)
{
    size_t len = 1 + (size_t)rand() % most;
    return offset + len > model->size ? model->size - offset : len;
}

static void write_some(struct model *model, int fd, long at)
{
    unsigned char from[3000];
    size_t offset = (size_t)rand() % model->size, len = some_len(model, offset, sizeof from);
    memset(from, rand() % 256, len);
    expect("pwrite", at, (long)len, pwrite(fd, from, len, (off_t)offset));
    memcpy(model->bytes + offset, from, len);
}

/* The store is written back at once, because the kernel does not keep a mapping coherent with direct reads and
 * writes. */
static void store_some(struct model *model, unsigned char *mapping, long at)
{
    size_t offset = (size_t)rand() % model->size, len = some_len(model, offset, 100);
    memset(mapping + offset, rand() % 256, len);
    memcpy(model->bytes + offset, mapping + offset, len);
    expect("msync", at, 0, msync(mapping, model->size, MS_SYNC));
}

/* Truncates to whole pages, because the bytes of a mapping after the end of the file are undefined. */
static void cut(struct model *model, int fd, long at)
{
    size_t size = PAGE * (1 + (size_t)rand() % (FILE_BYTES / PAGE));
    expect("ftruncate", at, 0, ftruncate(fd, (off_t)size));
    resize(model, size);
}

static void compare(const struct model *model, const unsigned char *seen, const char *what, long at)
{
    for (size_t i = 0; i < model->size; i++)
        expect(what, at, model->bytes[i], seen[i]);
}

static void look(const struct model *model, int fd, const unsigned char *mapping, const char *path, long at)
{
    unsigned char seen[FILE_BYTES];
    struct stat now;
    expect("stat", at, 0, stat(path, &now));
    expect("st_size", at, (long)model->size, now.st_size);
    compare(model, mapping, "a byte of the mapping", at);
    expect("pread", at, (long)model->size, pread(fd, seen, sizeof seen, 0));
    compare(model, seen, "a byte read", at);
}

static void change(struct model *model, int fd, unsigned char *mapping, long at)
{
    int what = rand() % 8;
    if (what < 3)
        write_some(model, fd, at);
    else if (what < 6)
        store_some(model, mapping, at);
    else if (what < 7)
        cut(model, fd, at);
}

/* Makes every second operation. The process reads the file only in its own turns, because the other process changes the
 * file before it changes the model. */
static int play(struct model *model, const char *path, long count, int who, int in, int out)
{
    int fd = open(path, O_RDWR);
    char turn = 0;
    assert(fd >= 0);
    unsigned char *mapping = mmap(NULL, FILE_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    assert(mapping != MAP_FAILED);
    for (long at = who; at < count; at += 2) {
        if (at && read(in, &turn, 1) != 1)
            return 1;
        look(model, fd, mapping, path, at); /* This checks the other process's change. */
        change(model, fd, mapping, at);
        look(model, fd, mapping, path, at);
        if (write(out, &turn, 1) != 1)
            return 1;
    }
    munmap(mapping, FILE_BYTES);
    return close(fd);
}

int main(int argc, char **argv)
{
    int there[2], back[2], status;
    if (argc != 4)
        return 2;
    long count = strtol(argv[3], NULL, 10) / 2 * 2;
    struct model *model = mmap(NULL, sizeof *model, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int fd = open(argv[1], O_RDWR | O_CREAT | O_EXCL, 0644);
    assert(model != MAP_FAILED && fd >= 0 && !pipe(there) && !pipe(back));
    expect("ftruncate", 0, 0, ftruncate(fd, PAGE));
    resize(model, PAGE);
    srand((unsigned)strtoul(argv[2], NULL, 10));
    /* Each process keeps only its own ends of the pipes, so it does not hang if the other fails. */
    pid_t other = fork();
    close(other ? there[0] : there[1]);
    close(other ? back[1] : back[0]);
    if (!other) {
        srand((unsigned)rand());
        _exit(play(model, argv[1], count, 1, there[0], back[1]));
    }
    int played = play(model, argv[1], count, 0, back[0], there[1]);
    waitpid(other, &status, 0);
    expect("close", count, 0, close(fd));
    if (!played && !status)
        fwrite(model->bytes, 1, model->size, stdout);
    return played || status;
}
