#include "fs/pactctl/tool/runner.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/pactctl/tool/pactctl.h"
#include "replica/os/clock.h"
#include "replica/os/signals.h"

/* The time between SIGTERM and SIGKILL. It is less than the eighth of session_timeout that remains when a client gives
 * up its session. */
enum { GRACE_MS = 1000 };

/* An ignored signal stays ignored, because a shell relies on that for background jobs. */
static void add_unless_ignored(sigset_t *set, int number)
{
    struct sigaction action;
    if (sigaction(number, NULL, &action) == 0 && action.sa_handler != SIG_IGN)
        sigaddset(set, number);
}

bool is_interrupted(void)
{
    const sigset_t ending = signals_to_end();
    sigset_t pending;
    sigpending(&pending);
    sigandset(&pending, &pending, &ending);
    return !sigisemptyset(&pending);
}

void pause_ms(unsigned ms)
{
    nanosleep(&(struct timespec){.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000}, NULL);
}

void runner_begin(struct runner *runner)
{
    sigset_t set;
    *runner = (struct runner){0};
    getrlimit(RLIMIT_NOFILE, &runner->files);
    signal(SIGCHLD, SIG_DFL); /* If SIGCHLD were ignored, the kernel would keep no exit status. */
    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    add_unless_ignored(&set, SIGTERM);
    add_unless_ignored(&set, SIGINT);
    add_unless_ignored(&set, SIGHUP);
    add_unless_ignored(&set, SIGQUIT);
    pthread_sigmask(SIG_BLOCK, &set, &runner->mask);
    sigdelset(&runner->mask, SIGCHLD);
    runner->signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    runner->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    assert(runner->signals >= 0 && runner->wake >= 0);
    prctl(PR_SET_CHILD_SUBREAPER, 1); /* The command's orphans become our children, so they can still be found. */
}

int runner_end(struct runner *runner, int code)
{
    const struct rlimit no_core = {0, 0};
    close(runner->signals);
    close(runner->wake);
    if (runner->signal == 0)
        return code;
    fflush(stdout);
    setrlimit(RLIMIT_CORE, &no_core);
    signal(runner->signal, SIG_DFL);
    raise(runner->signal);
    pthread_sigmask(SIG_SETMASK, &runner->mask, NULL);
    return EXIT_SIGNAL + runner->signal;
}

void runner_wake(struct runner *runner)
{
    const uint64_t one = 1;
    if (write(runner->wake, &one, sizeof one) < 0)
        return; /* The counter is full, so a wakeup is pending anyway. */
}

/* --- processes --- */

static void signal_below(pid_t top, int number);

/* Signals the children of one thread, and their descendants. `path` is the file in /proc that lists them. */
static void signal_children(const char *path, int number)
{
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return;
    for (int pid; fscanf(file, "%d", &pid) == 1;) {
        signal_below(pid, number);
        kill(pid, number);
    }
    fclose(file);
}

/* Signals all descendants of a process, the deepest first. */
static void signal_below(pid_t top, int number)
{
    char path[64];
    glob_t threads;
    snprintf(path, sizeof path, "/proc/%d/task/*/children", (int)top);
    if (glob(path, 0, NULL, &threads) == 0)
        for (size_t i = 0; i < threads.gl_pathc; i++)
            signal_children(threads.gl_pathv[i], number);
    globfree(&threads);
}

/* --- waiting --- */

static void note_end(struct runner *runner, int status)
{
    runner->child = 0;
    runner->status = WIFSIGNALED(status) ? EXIT_SIGNAL + WTERMSIG(status) : WEXITSTATUS(status);
    if (!WIFSIGNALED(status) || WTERMSIG(status) != runner->signal)
        runner->signal = 0; /* The command has handled the signal. */
}

/* Collects the children that have exited. Returns whether any are still running. */
static bool reap(struct runner *runner)
{
    int status;
    pid_t pid;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
        if (pid == runner->child)
            note_end(runner, status);
    return pid == 0;
}

/* A signal from the terminal is not forwarded. The command has received it too, and may treat a second one
 * differently. */
static enum runner_event take_signal(struct runner *runner, const struct signalfd_siginfo *info)
{
    if (info->ssi_signo == SIGCHLD) {
        bool ran = runner->child != 0;
        reap(runner);
        return ran && runner->child == 0 ? RUNNER_CHILD : RUNNER_WOKEN;
    }
    runner->signal = (int)info->ssi_signo;
    runner->told_to_end = true;
    if (runner->child != 0 && info->ssi_code != SI_KERNEL)
        /* All descendants get it, because a shell would exit and leave its child running. */
        signal_below(getpid(), runner->signal);
    return RUNNER_SIGNAL;
}

enum runner_event runner_wait(struct runner *runner, uint64_t until_ms)
{
    struct signalfd_siginfo info;
    uint64_t count;
    for (;;) {
        if (read(runner->signals, &info, sizeof info) == sizeof info)
            return take_signal(runner, &info);
        if (read(runner->wake, &count, sizeof count) == sizeof count)
            return RUNNER_WOKEN;
        uint64_t now_ms = clock_boot_ms();
        if (now_ms >= until_ms)
            return RUNNER_LATE;
        struct pollfd fds[] = {{.fd = runner->signals, .events = POLLIN}, {.fd = runner->wake, .events = POLLIN}};
        uint64_t left_ms = until_ms - now_ms;
        poll(fds, 2, until_ms == NO_LIMIT_MS ? -1 : left_ms < INT32_MAX ? (int)left_ms : INT32_MAX);
    }
}

/* --- the command --- */

/* Executes the command in the child process. The child must not outlive pactctl, whose session it relies on. */
_Noreturn static void become(const struct runner *runner, char *const *command, pid_t parent, int failure)
{
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (getppid() != parent)
        _exit(EXIT_SIGNAL + SIGTERM);
    setrlimit(RLIMIT_NOFILE, &runner->files);
    pthread_sigmask(SIG_SETMASK, &runner->mask, NULL);
    execvp(command[0], command);
    int err = errno;
    if (write(failure, &err, sizeof err) < 0)
        _exit(EXIT_NOT_RUNNABLE);
    _exit(err == ENOENT ? EXIT_NOT_FOUND : EXIT_NOT_RUNNABLE);
}

int runner_start(struct runner *runner, char *const *command)
{
    int ends[2], err = 0;
    pid_t parent = getpid();
    if (pipe2(ends, O_CLOEXEC) != 0)
        return fail("%s: %s", command[0], strerror(errno));
    fflush(stdout);
    pid_t child = fork();
    if (child == 0)
        become(runner, command, parent, ends[1]);
    if (child < 0)
        err = errno;
    close(ends[1]);
    if (child > 0 && read(ends[0], &err, sizeof err) <= 0)
        runner->child = child;
    close(ends[0]);
    if (runner->child != 0)
        return EXIT_DONE;
    fail("%s: %s", command[0], strerror(err));
    return err == ENOENT ? EXIT_NOT_FOUND : EXIT_NOT_RUNNABLE;
}

void runner_stop(struct runner *runner)
{
    uint64_t until_ms = clock_boot_ms() + GRACE_MS;
    signal_below(getpid(), SIGTERM);
    while (reap(runner) && runner_wait(runner, until_ms) != RUNNER_LATE)
        ;
    do /* The loop also kills processes that were started meanwhile. */
        signal_below(getpid(), SIGKILL);
    while (waitpid(-1, NULL, 0) > 0);
    runner->child = 0;
}

int runner_finish(struct runner *runner)
{
    while (runner->child != 0)
        runner_wait(runner, NO_LIMIT_MS);
    return runner->status;
}

void wait_for_signal(void)
{
    const sigset_t set = signals_to_end();
    int number;
    sigwait(&set, &number);
}

void block_signals(void)
{
    signals_mask_end(SIG_BLOCK);
}
