#include "fs/pactctl/tool/capture.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdbool.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/memory.h"

static bool run_into(const char *const *command, int input, int output, int highest_status)
{
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    if (input >= 0)
        posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
    else
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    pid_t pid;
    int status = 0;
    signal(SIGCHLD, SIG_DFL); /* An ignored signal would lose the status. */
    const bool has_run = posix_spawnp(&pid, command[0], &actions, NULL, (char *const *)command, environ) == 0 &&
                         waitpid(pid, &status, 0) == pid;
    posix_spawn_file_actions_destroy(&actions);
    return has_run && WIFEXITED(status) && WEXITSTATUS(status) <= highest_status;
}

char *capture_output(const char *const *command, int input, int highest_status, size_t *len)
{
    const int output = memfd_create("output", MFD_CLOEXEC);
    if (output < 0)
        return NULL;
    const off_t size = run_into(command, input, output, highest_status) ? lseek(output, 0, SEEK_END) : -1;
    char *text = NULL;
    if (size >= 0) {
        *len = (size_t)size;
        text = mem_new(*len + 1);
    }
    if (text != NULL && pread(output, text, *len, 0) != size) {
        free(text);
        text = NULL;
    }
    close(output);
    return text;
}
