/* decode_program.c - the compressions for which there is no library: a program decodes them. */
#include "fs/pactctl/tar/decoders.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/memory.h"

struct program {
    const char *name;
    pid_t pid; /* 0: it does not run */
    /* Its standard input and output. Unlike a pipe, a socket can be written without the risk of SIGPIPE. The input is
     * -1 once it is closed. */
    int input, output;
    int error; /* the errno with which the start has failed, or 0 */
};

/* Returns 0 or an errno. */
static int spawn(struct program *program, int input, int output)
{
    char *const arguments[] = {(char *)program->name, "-d", NULL};
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    const int error = posix_spawnp(&program->pid, program->name, &actions, NULL, arguments, environ);
    posix_spawn_file_actions_destroy(&actions);
    if (error != 0)
        program->pid = 0;
    return error;
}

static void close_end(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

static void *open_program(const char *name)
{
    struct program *program = mem_new(sizeof *program);
    int input[2] = {-1, -1}, output[2] = {-1, -1};
    program->name = name;
    const bool has_ends = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, input) == 0 &&
                          socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, output) == 0;
    program->error = has_ends ? spawn(program, input[1], output[1]) : errno;
    program->input = input[0];
    program->output = output[0];
    close_end(&input[1]);
    close_end(&output[1]);
    return program;
}

/* Waits for the program's end, and returns whether it has succeeded. The status is lost if SIGCHLD is ignored. */
static bool reap_program(struct program *program)
{
    int status = 0;
    while (waitpid(program->pid, &status, 0) < 0 && errno == EINTR)
        continue;
    program->pid = 0;
    return status == 0;
}

static void close_program(void *state)
{
    struct program *program = state;
    if (program->pid != 0) {
        kill(program->pid, SIGKILL);
        reap_program(program);
    }
    close_end(&program->input);
    close_end(&program->output);
    free(program);
}

static void feed_program(struct program *program, struct layer *from)
{
    const struct bytes next = layer_peek(from, 1);
    const ssize_t sent = next.len > 0 ? send(program->input, next.at, next.len, MSG_DONTWAIT | MSG_NOSIGNAL) : 0;
    if (sent > 0)
        layer_skip(from, (size_t)sent);
    else if (sent == 0 || (errno != EAGAIN && errno != EINTR))
        close_end(&program->input);
}

/* Feeds the program until it has output. Returns what read(2) does. */
static ssize_t read_output(struct program *program, struct layer *from, uint8_t *to, size_t len)
{
    for (;;) {
        struct pollfd fds[] = {{.fd = program->output, .events = POLLIN}, {.fd = program->input, .events = POLLOUT}};
        if (poll(fds, 2, -1) < 0 && errno != EINTR)
            return -1;
        if (fds[0].revents != 0)
            return read(program->output, to, len);
        if (fds[1].revents != 0)
            feed_program(program, from);
    }
}

static enum decoded decode_by_program(void *state, struct layer *from, uint8_t *to, size_t *len)
{
    struct program *program = state;
    const ssize_t got = program->error == 0 ? read_output(program, from, to, *len) : -1;
    *len = got > 0 ? (size_t)got : 0;
    if (got >= 0)
        return got > 0 ? DECODED_MORE : reap_program(program) ? DECODED_END : DECODED_DAMAGED;
    char text[128];
    snprintf(text, sizeof text, "cannot run %s to decompress it: %s", program->name,
             strerror(program->error != 0 ? program->error : errno));
    layer_fail(from, text);
    return DECODED_DAMAGED;
}

/* --- the formats --- */

static bool is_compress(struct layer *from)
{
    return layer_begins_with(from, "\x1f\x9d", 2);
}

/* Every system has gzip, and few have uncompress. */
static void *open_compress(void)
{
    return open_program("gzip");
}

static bool is_lzop(struct layer *from)
{
    return layer_begins_with(from, "\x89LZO\0\r\n\x1a\n", 9);
}

static void *open_lzop(void)
{
    return open_program("lzop");
}

const struct decoder compress_decoder = {is_compress, open_compress, decode_by_program, close_program};
const struct decoder lzop_decoder = {is_lzop, open_lzop, decode_by_program, close_program};
