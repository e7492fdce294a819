#include "fs/pactctl/runner.h"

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

#include "fs/pactctl/pactctl.h"
#include "replica/net/clock.h"

enum { GRACE_MS = 1000 }; /* less than the eighth of session_timeout that is left when a client gives up its session */

/* What is ignored stays so: a shell starts a job in the background like that. */
static void add_unless_ignored(sigset_t *set, int number)
{
    struct sigaction action;
    if (sigaction(number, NULL, &action) == 0 && action.sa_handler != SIG_IGN)
        sigaddset(set, number);
}

void runner_begin(struct runner *runner)
{
    sigset_t set;
    *runner = (struct runner){0};
    getrlimit(RLIMIT_NOFILE, &runner->files);
    signal(SIGCHLD, SIG_DFL); /* else the kernel keeps no status */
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
    prctl(PR_SET_CHILD_SUBREAPER, 1); /* what the command leaves behind is still found below this process */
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
        return; /* it is full: it wakes */
}

/* --- processes --- */

static void signal_below(pid_t top, int number);

/* Of one thread, by the file that lists them. */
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

/* Those below a process, the lowest first. */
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
        runner->signal = 0; /* the command has dealt with it */
}

/* Whether there are any children left. */
static bool reap(struct runner *runner)
{
    int status;
    pid_t pid;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
        if (pid == runner->child)
            note_end(runner, status);
    return pid == 0;
}

/* A terminal sends its signals to the command as well, and twice is another thing than once. */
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
        signal_below(getpid(), runner->signal); /* a shell that ends leaves behind what it waits for */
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

/* In the new process. It must not outlive this one, which holds what it relies on. */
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
    do /* what has come anew meanwhile, too */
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
