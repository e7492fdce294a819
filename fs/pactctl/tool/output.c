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

enum { PRIVATE_MODE = 0600 };

static int explain_output_error(const char *name, int error)
{
    return fail("%s: %s", name,
                error == ENOENT   ? "its directory does not exist"
                : error == EBUSY  ? "another process is writing it"
                : error == EEXIST ? "another process has written it meanwhile"
                                  : strerror(error));
}

static ino_t inode_at(const char *path)
{
    struct stat there;
    return lstat(path, &there) == 0 ? there.st_ino : 0;
}

static int open_draft(struct output *output, const char *path)
{
    output->replaced = inode_at(path); /* A file that appears after the draft is newer. */
    const int error = draft_file_open(&output->draft, path, PRIVATE_MODE);
    if (error != 0)
        return explain_output_error(path, error);
    output->file = write_behind_open(fcntl(output->draft.fd, F_DUPFD_CLOEXEC, 0));
    return EXIT_DONE;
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
    char *path = exists ? realpath(name, NULL) : strdup(name); /* For a symlink, its target is replaced. */
    const int code = path != NULL ? open_draft(output, path) : fail("%s: %s", name, strerror(errno));
    free(path);
    return code;
}

/* A slow backup must not replace a newer one. */
static int publish_output(struct output *output)
{
    const ino_t there = inode_at(output->draft.path);
    if (there != 0 && there != output->replaced)
        return EEXIST;
    return draft_file_publish(&output->draft, there != 0 ? DRAFT_REPLACES : DRAFT_CREATES);
}

int output_keep(struct output *output)
{
    const char *path = output->draft.path;
    bool is_kept = fflush(output->file) == 0 && !ferror(output->file);
    if (is_kept && path != NULL) {
        errno = publish_output(output);
        is_kept = errno == 0;
    }
    const int code = is_kept ? EXIT_DONE : explain_output_error(path != NULL ? path : "the output", errno);
    output_drop(output);
    return code;
}

void output_drop(struct output *output)
{
    if (output->file != stdout)
        fclose(output->file);
    if (output->draft.path != NULL)
        draft_file_close(&output->draft);
    *output = (struct output){0};
}

static int lock_directory_once(const char *path)
{
    const int fd = mkdir(path, 0700) == 0 || errno == EEXIST ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (fd >= 0 && flock(fd, LOCK_EX) == 0)
        return fd;
    fail("%s: %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
    return -1;
}

int output_lock_directory(const char *path)
{
    char *inside = mem_format("%s/", path); /* With the slash, a symlink is followed. */
    int fd;
    while ((fd = lock_directory_once(path)) >= 0 && !is_open_as(fd, inside))
        close(fd); /* The previous holder has removed the directory. */
    free(inside);
    return fd;
}
