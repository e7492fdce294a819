#include "fs/recipes/local/template.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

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

static void receive_template(struct template_input *input, int wait_ms)
{
    struct pollfd source = {.fd = STDIN_FILENO, .events = POLLIN};
    while (input->state == TEMPLATE_ARRIVING && poll(&source, 1, wait_ms) == 1) {
        const int error = input->text.len > LIMIT_FILE_BYTES ? EFBIG : file_data_read_once(&input->text, STDIN_FILENO);
        if (error != 0 && error != EAGAIN)
            end_input(input, error == ENODATA ? 0 : error);
    }
}

void template_init(struct template_input *input)
{
    struct stat status;
    *input = (struct template_input){.state = TEMPLATE_ARRIVING};
    if (fstat(STDIN_FILENO, &status) != 0 || S_ISCHR(status.st_mode) ||
        (fcntl(STDIN_FILENO, F_GETFL) & O_ACCMODE) == O_WRONLY)
        end_input(input, 0);
    else if (S_ISREG(status.st_mode) && status.st_nlink > 0 && lseek(STDIN_FILENO, 0, SEEK_CUR) == 0)
        (void)!readlink("/proc/self/fd/0", input->path.text, sizeof input->path.text - 1);
    receive_template(input, PIPE_WAIT_MS);
    if (input->state == TEMPLATE_ARRIVING && pipe2(input->blocking, O_CLOEXEC) != 0)
        end_input(input, errno);
}

bool template_update(struct template_input *input)
{
    if (input->state == TEMPLATE_ARRIVING) {
        receive_template(input, 0);
        return input->state != TEMPLATE_ARRIVING;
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
        end_input(input, error);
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
