#include "fs/pactctl/tool/output.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/pactctl/tool/pactctl.h"
#include "fs/pactctl/tool/write_behind.h"
#include "proto/base/memory.h"
#include "proto/os/replace_file.h"

enum { PRIVATE_MODE = 0600 };

static void output_forget(struct output *output)
{
    free(output->path);
    free(output->partial);
    *output = (struct output){0};
}

static bool is_same_file(int fd, const char *path)
{
    struct stat opened, named;
    return fstat(fd, &opened) == 0 && lstat(path, &named) == 0 && opened.st_dev == named.st_dev &&
           opened.st_ino == named.st_ino;
}

/* Opens PATH.partial, and overwrites what a killed process has left there. The previous holder of the lock may have
 * renamed the file since our open, so the name is checked again. */
static int open_partial(struct output *output)
{
    int fd = open(output->partial, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, PRIVATE_MODE);
    if (fd < 0 && errno == ENOENT)
        return fail("%s: its directory does not exist", output->path);
    if (fd < 0)
        return fail("%s: %s", output->partial, strerror(errno));
    if (flock(fd, LOCK_EX | LOCK_NB) != 0 || !is_same_file(fd, output->partial)) {
        close(fd);
        return fail("%s: another process is writing it", output->partial);
    }
    if (ftruncate(fd, 0) == 0 && fchmod(fd, PRIVATE_MODE) == 0) {
        output->file = write_behind_open(fd);
        output->fd = fd;
        return EXIT_DONE;
    }
    int code = fail("%s: %s", output->partial, strerror(errno));
    close(fd);
    return code;
}

static int open_in_place(struct output *output, const char *name)
{
    output->file = fopen(name, "we");
    return output->file == NULL ? fail("%s: %s", name, strerror(errno)) : EXIT_DONE;
}

int output_open(struct output *output, const char *name)
{
    struct stat there;
    *output = (struct output){0};
    signal(SIGXFSZ, SIG_IGN); /* Exceeding the file size limit then fails like any other write. */
    if (strcmp(name, "-") == 0) {
        output->file = stdout;
        return isatty(STDOUT_FILENO) ? usage("standard output is a terminal; redirect it, or name a file") : EXIT_DONE;
    }
    bool exists = stat(name, &there) == 0;
    if (exists && !S_ISREG(there.st_mode))
        return open_in_place(output, name);
    output->path = exists ? realpath(name, NULL) : strdup(name); /* For a symlink, its target is replaced. */
    if (output->path == NULL)
        return fail("%s: %s", name, strerror(errno));
    output->partial = mem_format("%s.partial", output->path);
    int code = open_partial(output);
    if (code != EXIT_DONE)
        output_forget(output);
    return code;
}

int output_keep(struct output *output)
{
    const char *name = output->path == NULL ? "the output" : output->path;
    bool is_kept = fflush(output->file) == 0 && !ferror(output->file);
    if (is_kept && output->path != NULL) {
        errno = replace_with(output->fd, AT_FDCWD, output->partial, output->path);
        is_kept = errno == 0;
    }
    if (!is_kept) {
        int code = fail("%s: %s", name, strerror(errno));
        output_drop(output);
        return code;
    }
    if (output->file != stdout)
        fclose(output->file);
    output_forget(output);
    return EXIT_DONE;
}

void output_drop(struct output *output)
{
    if (output->partial != NULL) /* After the close, the name could belong to another process. */
        unlink(output->partial);
    if (output->file != stdout)
        fclose(output->file);
    output_forget(output);
}
