#include "fs/recipes/local/template.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "fs/job/message.h"
#include "fs/recipes/base/hook.h"
#include "fs/recipes/base/mounted.h"
#include "proto/base/limits.h"

/* Most pipes end at once, and then the first run need not be repeated. */
enum { PIPE_WAIT_MS = 100 };

static void end_input(struct template_input *input, int error)
{
    const int null = open_null();
    dup2(null, STDIN_FILENO); /* An open file would keep its mount busy. */
    close(null);
    fail_on("standard input", error);
    input->state = error == 0 ? TEMPLATE_WHOLE : TEMPLATE_BROKEN;
}

static bool is_pipe_open(const struct template_input *input)
{
    return input->state == TEMPLATE_ARRIVING || input->state == TEMPLATE_SILENT;
}

static void receive_template(struct template_input *input, int wait_ms)
{
    struct pollfd source = {.fd = STDIN_FILENO, .events = POLLIN};
    while (is_pipe_open(input) && poll(&source, 1, wait_ms) == 1) {
        const int error = input->text.len > LIMIT_FILE_BYTES ? EFBIG : file_data_read_once(&input->text, STDIN_FILENO);
        if (error != 0 && error != EAGAIN)
            end_input(input, error == ENODATA ? 0 : error);
        else if (error == 0)
            input->state = TEMPLATE_ARRIVING;
    }
}

/* The offset stays, because the parent shares it, and may be a loop that reads on. */
static void read_input_file(struct template_input *input, const struct stat *status)
{
    const off_t offset = lseek(STDIN_FILENO, 0, SEEK_CUR);
    if (status->st_nlink > 0 && offset == 0)
        (void)!readlink("/proc/self/fd/0", input->path.text, sizeof input->path.text - 1);
    end_input(input, file_data_read_at(&input->text, STDIN_FILENO, offset, LIMIT_FILE_BYTES));
}

/* The parent may read on from a pipe too. Only a pipe without a writer has all its content at once. */
static void copy_finished_pipe(void)
{
    struct pollfd hangup = {.fd = STDIN_FILENO};
    int copy[2];
    const int size = poll(&hangup, 1, PIPE_WAIT_MS) == 1 ? fcntl(STDIN_FILENO, F_GETPIPE_SZ) : -1;
    if (size < 0 || pipe2(copy, O_CLOEXEC) != 0)
        return;
    if (fcntl(copy[1], F_SETPIPE_SZ, size) >= size && tee(STDIN_FILENO, copy[1], (size_t)size, SPLICE_F_NONBLOCK) >= 0)
        dup2(copy[0], STDIN_FILENO);
    close(copy[0]);
    close(copy[1]);
}

void template_init(struct template_input *input)
{
    struct stat status;
    *input = (struct template_input){.state = TEMPLATE_ARRIVING};
    if (fstat(STDIN_FILENO, &status) != 0 || S_ISCHR(status.st_mode) ||
        (fcntl(STDIN_FILENO, F_GETFL) & O_ACCMODE) == O_WRONLY)
        end_input(input, 0);
    else if (S_ISREG(status.st_mode))
        read_input_file(input, &status);
    else if (S_ISFIFO(status.st_mode))
        copy_finished_pipe();
    receive_template(input, PIPE_WAIT_MS);
    if (input->state == TEMPLATE_ARRIVING && pipe2(input->blocking, O_CLOEXEC) != 0)
        end_input(input, errno);
}

void template_init_from(struct template_input *input, const char *path)
{
    struct stat status = {0};
    *input = (struct template_input){.state = TEMPLATE_WHOLE};
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const int error = fd < 0 || fstat(fd, &status) != 0 ? errno : file_data_read(&input->text, fd, LIMIT_FILE_BYTES);
    if (fd >= 0)
        close(fd);
    if (fail_on(path, error) != EXIT_DONE)
        input->state = TEMPLATE_BROKEN;
    if (S_ISREG(status.st_mode))
        input->path = pathname_format("%s", path);
}

void template_note_success(struct template_input *input)
{
    if (input->state == TEMPLATE_ARRIVING && input->text.len == 0)
        input->state = TEMPLATE_SILENT;
}

bool template_update(struct template_input *input)
{
    if (is_pipe_open(input)) {
        const enum template_state before = input->state;
        receive_template(input, 0);
        return input->state != before;
    }
    /* A file that is missing or empty is usually being replaced, so the last template stays. */
    struct file_data text = {0};
    const int error = file_data_load(&text, input->path.text, LIMIT_FILE_BYTES);
    const bool differs =
        error == 0 && text.len > 0 && !bytes_equal(file_data_bytes(&text), file_data_bytes(&input->text));
    free(differs ? input->text.at : text.at);
    if (differs)
        input->text = text;
    if (error == EFBIG && input->state == TEMPLATE_WHOLE) {
        fail_on(input->path.text, error);
        input->state = TEMPLATE_BROKEN;
        return true;
    }
    return differs;
}

int template_open(const struct template_input *input)
{
    if (input->state == TEMPLATE_ARRIVING)
        return fcntl(input->blocking[0], F_DUPFD_CLOEXEC, 0);
    const int fd = memfd_create("template", MFD_CLOEXEC);
    if (fd < 0)
        return -1;
    const int error = write_fully(fd, file_data_bytes(&input->text));
    if (error == 0 && lseek(fd, 0, SEEK_SET) == 0)
        return fd;
    close(fd);
    errno = error;
    return -1;
}
