#include "tests/support/death.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

bool is_child_to_die_of(const char *text)
{
    char printed[1024] = "";
    int status;
    const int fd = memfd_create("stderr", 0);
    const pid_t child = fork();
    if (child == 0) {
        prctl(PR_SET_DUMPABLE, 0);
        dup2(fd, STDERR_FILENO);
        return true;
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(pread(fd, printed, sizeof printed - 1, 0) >= 0);
    close(fd);
    if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGABRT || strstr(printed, text) == NULL)
        fail_msg("expected an abort with \"%s\", but got status %d and \"%s\"", text, status, printed);
    return false;
}
