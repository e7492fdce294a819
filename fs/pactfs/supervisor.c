/* Keeping a mount alive.
 *
 * Invariants:
 *  1. The descriptor of /dev/fuse is open here from the mount to its end: what the kernel asks waits for a worker, and
 *     fails with ENOTCONN only when this process has ended.
 *  2. One worker at a time serves it. The next is started when the first thread of the one before has ended. It cannot
 *     always be reaped then, as the kernel may hold threads of it (ghosts) until what they asked is answered, by the
 *     next; so a worker's first thread never asks the mount for anything.
 *  3. What a worker must know of the one before is in the handover (fs/mount/base/handover.h), which belongs to this
 *     process. This process reads only what it needs to decide whether another worker can go on.
 *  4. This process touches neither the mount nor the network, has one thread, and waits in one place. Only a
 *     takeover has waits of its own.
 *  5. A worker does not outlive this process: the mount then answers ENOTCONN. It is not unmounted: no program is to
 *     write into the directory below.
 *
 *  state      the worker …                    then
 *  starting   asks for the mount              it is mounted, once and for all
 *             says that the mount answers     serving; whoever waits for the start is told
 *             says that it waits (-o bg)      whoever waits for the start is told; as starting anew
 *             is killed, mounted early        starting, with another
 *             ends, or is killed otherwise    the end, with its status, or 1; the mount is removed
 *  serving    is killed, or crashes           starting anew, with another
 *             was told to end, not by us      it is killed
 *             leaves a checkpoint             starting anew, with the candidate of reload.h
 *             leaves it to a successor        the end, with 0: the mount stays, and the successor serves it
 *             ends                            the end, with its status
 *  … anew     says that the mount answers     serving
 *             ends: it cannot go on           the end, with its status: the mount stays, dead
 *             is still waiting, unmounted     the end, with 0: it is killed
 *  all        has crashed too often           the end, with 1: the mount stays, dead
 *             a signal came to end            the worker is told; one that waits for replicas is killed */
#include "fs/pactfs/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/base/log.h"
#include "fs/mount/versions/version_store.h"
#include "fs/pactfs/packet.h"
#include "fs/pactfs/ready_file.h"
#include "fs/pactfs/reload.h"
#include "fs/pactfs/signals.h"
#include "fs/pactfs/successor.h"
#include "fs/pactfs/worker.h"
#include "proto/net/resolver.h"
#include "proto/os/clock.h"
#include "proto/os/service.h"
#include "proto/os/stderr_line.h"

enum {
    CRASHES = 5, /* within … */
    CRASHES_MS = 10000,
    REAP_MS = 100,            /* after its first thread has ended: for the status of one that ended by itself */
    PIDFD_OF_THREAD = O_EXCL, /* PIDFD_THREAD, of Linux 6.9 */
};

struct supervisor {
    struct options *options;
    int ready;   /* whom to tell that the mount answers; -1: nobody, or told */
    int signals; /* signalfd */
    struct fuse_session *attached;

    struct reload reload;
    struct child worker;
    int thread; /* a pidfd on its first thread; -1: this kernel has none, and the end of the socket tells */
    bool answers, ending;
    bool started;                 /* A worker has said that the mount answers, or that it waits in the background. */
    int said;                     /* the status with which it said that it ends; -1: it has not */
    uint64_t crashes_ms[CRASHES]; /* the last ones, in a ring */
    size_t crashes;
};

/* Returns whether programs have the mount, or had it. */
static bool is_in_use(const struct supervisor *supervisor)
{
    return supervisor->started || handover_left(supervisor->options->mount.handover);
}

/* Returns whether the mount outlives a worker that is killed. */
static bool is_kept(const struct supervisor *supervisor)
{
    return is_in_use(supervisor) || (supervisor->attached && mount_is_early(&supervisor->options->mount));
}

/* Returns whether the worker may wait for replicas without limit. It then notices neither signals nor an unmount. */
static bool may_wait(const struct supervisor *supervisor)
{
    return !supervisor->answers && is_kept(supervisor);
}

static bool has_drained(const struct supervisor *supervisor)
{
    return supervisor->answers && atomic_load(&supervisor->options->mount.handover->has_checkpoint);
}

/* Only a worker that serves can end the session cleanly. So signals stay pending while a reload changes the workers.
 * They also wait for a successor that has arrived, because that successor can keep the mount alive. */
static bool defers_signals(const struct supervisor *supervisor)
{
    const struct reload *reload = &supervisor->reload;
    return reload->state > (reload->kind == RELOAD_TAKEOVER ? RELOAD_IDLE : RELOAD_CHECKS);
}

/* --- a worker's beginning --- */

__attribute__((noreturn)) static void become_worker(struct supervisor *supervisor, pid_t parent, int control)
{
    reload_stop_listening(&supervisor->reload);
    close(supervisor->reload.asker);
    close(supervisor->signals);
    close(supervisor->worker.control);
    if (supervisor->ready >= 0)
        close(supervisor->ready);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent)
        _exit(1);
    exit((supervisor->options->predecessor >= 0 ? work_for_successor : work)(supervisor->options, control));
}

static void watch_worker(struct supervisor *supervisor)
{
    supervisor->answers = false;
    supervisor->said = -1;
    supervisor->thread = (int)syscall(SYS_pidfd_open, supervisor->worker.pid, PIDFD_OF_THREAD);
}

static bool fork_worker(struct supervisor *supervisor)
{
    int ends[2];
    pid_t parent = getpid();
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends))
        return false;
    supervisor->worker.control = ends[0];
    supervisor->options->mount.in_use = is_in_use(supervisor);
    fflush(NULL);
    supervisor->worker.pid = fork();
    if (supervisor->worker.pid == 0)
        become_worker(supervisor, parent, ends[1]);
    close(ends[1]);
    return supervisor->worker.pid > 0;
}

static bool start_worker(struct supervisor *supervisor)
{
    supervisor->answers = false;
    if (!fork_worker(supervisor)) {
        log_at(LOG_ERR, "cannot start a worker: %s", strerror(errno));
        return false;
    }
    watch_worker(supervisor);
    return true;
}

/* --- what a worker says --- */

/* A command that goes to the background is not the service, although it may have inherited the service's socket. */
static void notify_status(const struct supervisor *supervisor, const char *text)
{
    if (supervisor->options->foreground)
        service_notify(text);
}

static void attach(struct supervisor *supervisor)
{
    struct mount_options *mount = &supervisor->options->mount;
    if (!supervisor->attached)
        supervisor->attached = mount_attach(mount);
    if (supervisor->attached)
        reload_listen(&supervisor->reload);
    successor_unlock(supervisor->options);
    mount->device = supervisor->attached ? mount_attached_device(supervisor->attached) : -1;
    packet_send(supervisor->worker.control, &(char){supervisor->attached ? SAY_ATTACH : SAY_NO}, 1, &mount->device, 1);
    if (supervisor->attached && mount_is_early(mount)) {
        mount_alert_covered(mount->mountpoint);
        notify_status(supervisor, "STATUS=waiting for a replica");
    }
}

/* False: whoever started us waits no more. */
static bool tell_ready(struct supervisor *supervisor)
{
    if (supervisor->started)
        return true;
    supervisor->started = true;
    if (!mount_is_early(&supervisor->options->mount))
        mount_alert_covered(supervisor->options->mount.mountpoint);
    notify_status(supervisor, "READY=1");
    if (supervisor->ready < 0)
        return true;
    leave_terminal();
    bool waited_for = write(supervisor->ready, "1", 1) == 1;
    close(supervisor->ready);
    supervisor->ready = -1;
    return waited_for;
}

static void end_worker(struct supervisor *supervisor)
{
    supervisor->ending = true;
    kill(supervisor->worker.pid, may_wait(supervisor) ? SIGKILL : SIGTERM);
}

/* Workers before this one that the kernel has let go. */
static void reap_previous(const struct supervisor *supervisor)
{
    siginfo_t info = {0};
    while (!waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) && info.si_pid &&
           info.si_pid != supervisor->worker.pid && info.si_pid != supervisor->reload.candidate.pid)
        waitpid(info.si_pid, NULL, 0);
}

static void take_signals(struct supervisor *supervisor)
{
    struct signalfd_siginfo info;
    while (read(supervisor->signals, &info, sizeof info) == sizeof info)
        if (info.ssi_signo == SIGCHLD)
            reap_previous(supervisor);
        else
            end_worker(supervisor);
}

/* What came to us as well counts first. The worker may have taken our signal for the other's, if both were there. */
static void end_told(struct supervisor *supervisor)
{
    take_signals(supervisor);
    if (!supervisor->ending)
        log_line("a signal told the worker to end, which only its supervisor is to be told");
    kill(supervisor->worker.pid, supervisor->ending ? SIGTERM : SIGKILL);
}

/* False: the worker has closed its descriptors. */
static bool hear(struct supervisor *supervisor)
{
    char said[RELOAD_TEXT_BYTES] = {0}, word;
    ssize_t got = recv(supervisor->worker.control, said, sizeof said - 1, MSG_DONTWAIT);
    if (got < 0)
        return errno == EAGAIN || errno == EINTR;
    if (got == 0)
        return false;
    word = said[0];
    if (word == SAY_ENDS)
        supervisor->said = said[1];
    if (word == SAY_ATTACH)
        attach(supervisor);
    if (word == SAY_TOLD && !defers_signals(supervisor))
        end_told(supervisor);
    if (word == SAY_CANNOT)
        reload_refused(&supervisor->reload, said + 1);
    supervisor->answers |= word == SAY_ANSWERS;
    if (word == SAY_ANSWERS) {
        ready_file_create(supervisor->options);
        notify_status(supervisor, "STATUS=");
    }
    if ((word == SAY_ANSWERS || word == SAY_WAITS) && !tell_ready(supervisor))
        end_worker(supervisor);
    if (word == SAY_ANSWERS && !supervisor->ending)
        reload_answered(&supervisor->reload, supervisor->worker);
    return true;
}

/* --- a worker's end --- */

/* The wait status; one that the kernel still holds was killed, or has said how it ends. */
static int reap(struct supervisor *supervisor)
{
    const struct timespec step = {.tv_nsec = 1000000};
    int status = SIGKILL;
    pid_t reaped = 0;
    for (int i = 0; i < REAP_MS && !reaped; i++) {
        reaped = waitpid(supervisor->worker.pid, &status, WNOHANG);
        if (!reaped)
            nanosleep(&step, NULL);
    }
    if (!reaped)
        kill(supervisor->worker.pid, SIGKILL);
    if (reaped > 0)
        return status;
    return supervisor->said >= 0 ? supervisor->said << 8 : SIGKILL;
}

/* A worker that serves sees itself that the mount is gone. */
static int device_to_watch(const struct supervisor *supervisor)
{
    return may_wait(supervisor) && !supervisor->ending ? supervisor->options->mount.device : -1;
}

static int wait_for_worker(struct supervisor *supervisor)
{
    struct pollfd fds[] = {{.fd = supervisor->signals, .events = POLLIN},
                           {.fd = supervisor->worker.control, .events = POLLIN},
                           {.fd = supervisor->thread, .events = POLLIN},
                           {.fd = -1},
                           {.fd = -1},
                           {.fd = -1},
                           {.fd = -1}};
    do {
        if (!defers_signals(supervisor))
            take_signals(supervisor);
        const bool serves = supervisor->answers && !supervisor->ending;
        reload_step(&supervisor->reload, supervisor->worker, serves);
        fds[0].fd = defers_signals(supervisor) ? -1 : supervisor->signals;
        const int timeout_ms = reload_awaits(&supervisor->reload, serves, &fds[5]);
        fds[3].fd = device_to_watch(supervisor);
        fds[4].fd = supervisor->ending ? -1 : supervisor->ready; /* It fails when the starting command is killed. */
        if (poll(fds, sizeof fds / sizeof *fds, timeout_ms) < 0 && errno != EINTR)
            break;
        if ((fds[3].revents | fds[4].revents) & POLLERR)
            end_worker(supervisor);
    } while (hear(supervisor) && !(fds[2].revents & POLLIN));
    close(supervisor->worker.control);
    if (supervisor->thread >= 0)
        close(supervisor->thread);
    return has_drained(supervisor) ? 0 : reap(supervisor); /* Calls wait, so reap_previous collects such a worker. */
}

/* Whether a worker that ended so is no reason to start another: it will crash again. A worker that was killed from
 * outside while it served did not. */
static bool crashes_too_often(struct supervisor *supervisor, int signal)
{
    uint64_t now = clock_ms(), *oldest = &supervisor->crashes_ms[supervisor->crashes % CRASHES];
    if (signal == SIGKILL && supervisor->answers)
        return false;
    bool often = supervisor->crashes >= CRASHES - 1 &&
                 now - supervisor->crashes_ms[(supervisor->crashes + 1) % CRASHES] < CRASHES_MS;
    *oldest = now;
    supervisor->crashes++;
    return often;
}

static const char *signal_name(int signal)
{
    const char *name = sigabbrev_np(signal);
    return name ? name : "?";
}

/* Whether the mount is to go on, with another worker. `is_planned`: the last one has drained, or was on trial. */
static bool goes_on(struct supervisor *supervisor, int status, bool is_planned)
{
    const struct handover *handover = supervisor->options->mount.handover;
    if (!(WIFSIGNALED(status) || is_planned) || supervisor->ending || !is_kept(supervisor))
        return false;
    int signal = WTERMSIG(status);
    if (WIFSIGNALED(status))
        log_at(LOG_ERR, "the worker was ended by SIG%s", signal_name(signal));
    if (atomic_load(&handover->init_len) && !handover->resumable && !atomic_load(&handover->has_checkpoint)) {
        log_at(LOG_ERR, "this kernel cannot send calls again (Linux 6.9 can): the mount has ended");
        return false;
    }
    if (is_planned || !crashes_too_often(supervisor, signal))
        return true;
    log_at(LOG_ERR, "%d crashes within %d s: the mount has ended", CRASHES, CRASHES_MS / 1000);
    return false;
}

static int open_signals(void)
{
    sigset_t signals = signals_awaited();
    sigaddset(&signals, SIGCHLD);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    return signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* Returns false if the mount is to end, or belongs to a successor. */
static bool replace_worker(struct supervisor *supervisor, int status)
{
    const bool is_planned = has_drained(supervisor) || supervisor->reload.state == RELOAD_STARTS;
    if (!reload_replace(&supervisor->reload, &supervisor->worker, status))
        return supervisor->reload.state != RELOAD_RETIRED && goes_on(supervisor, status, is_planned) &&
               start_worker(supervisor);
    watch_worker(supervisor);
    return true;
}

/* A container runtime would restart a process that ends, and the restarted one would take the mount back. So a process
 * in the foreground stays until it is told to end, but keeps nothing of the mount. */
static int retire_supervisor(struct supervisor *supervisor)
{
    const struct options *options = supervisor->options;
    const struct mount_options *mount = &options->mount;
    struct signalfd_siginfo info;
    if (supervisor->attached)
        mount_detach(supervisor->attached, mount, true);
    munmap(mount->handover, sizeof *mount->handover);
    close(options->handover_fd);
    close(mount->checkpoint);
    if (mount->versions) {
        munmap(mount->versions, sizeof *mount->versions);
        close(options->versions_fd);
    }
    log_at(LOG_NOTICE, "another pactfs has taken over the mount at %s", mount->mountpoint);
    supervisor->worker.pid = 0;
    fcntl(supervisor->signals, F_SETFL, 0);
    do
        reap_previous(supervisor);
    while (options->foreground && read(supervisor->signals, &info, sizeof info) > 0 && info.ssi_signo == SIGCHLD);
    return 0;
}

/* Follows the workers until the mount ends. Returns the exit status. */
static int keep_mount(struct supervisor *supervisor)
{
    int status;
    do
        status = wait_for_worker(supervisor);
    while (replace_worker(supervisor, status));
    reload_stop_listening(&supervisor->reload); /* The next mount may get the same device. */
    ready_file_remove(supervisor->options);
    if (supervisor->reload.state == RELOAD_RETIRED)
        return retire_supervisor(supervisor);
    bool killed = WIFSIGNALED(status), served = is_in_use(supervisor);
    bool cannot_go_on = served && !supervisor->ending && (killed || !supervisor->answers);
    if (killed && !supervisor->ending && !is_kept(supervisor))
        stderr_line("pactfs", "the worker was ended by SIG%s", signal_name(WTERMSIG(status)));
    if (supervisor->attached)
        mount_detach(supervisor->attached, &supervisor->options->mount, cannot_go_on);
    return killed ? !supervisor->ending : WEXITSTATUS(status) ? WEXITSTATUS(status) : cannot_go_on;
}

static bool begin_supervisor(struct supervisor *supervisor, struct options *options, int ready)
{
    *supervisor = (struct supervisor){
        .options = options,
        .ready = ready,
        .signals = open_signals(),
        .reload = {.options = options, .listener = -1, .takeover_listener = -1, .asker = -1, .foreign_worker = -1}};
    if (supervisor->signals >= 0 && resolver_share())
        return true;
    stderr_line("pactfs", "cannot start: %s", strerror(errno));
    return false;
}

/* Returns 0 or the exit status. The mount goes on even if the starting command is gone, because programs use it. */
static int take_mount_over(struct supervisor *supervisor)
{
    struct options *options = supervisor->options;
    const int status = successor_take_over(options, supervisor->worker, &supervisor->reload);
    if (status)
        return status;
    options->mount.former_name = options->mount.former_mountpoint = NULL;
    supervisor->attached = mount_adopt(&options->mount);
    supervisor->answers = true;
    ready_file_create(options);
    (void)tell_ready(supervisor);
    log_at(LOG_NOTICE, "the mount at %s is taken over, and runs release %s", options->mount.mountpoint, PACT_VERSION);
    return 0;
}

int supervise(struct options *options, int ready)
{
    struct supervisor supervisor;
    if (!begin_supervisor(&supervisor, options, ready) || !start_worker(&supervisor))
        return STATUS_FAILED;
    const int status = options->predecessor >= 0 ? take_mount_over(&supervisor) : 0;
    return status ? status : keep_mount(&supervisor);
}

/* A later worker needs the replicas' addresses even if the name server is down by then. */
static void look_up_replicas(const struct options *options)
{
    struct servers servers;
    char text[256];
    if (!options->directory)
        (void)servers_parse(&servers, options->addresses, 0, text, sizeof text);
}

int supervise_inherited(struct options *options, const struct inheritance *inheritance)
{
    struct supervisor supervisor;
    look_up_replicas(options);
    if (!begin_supervisor(&supervisor, options, -1))
        return STATUS_FAILED;
    supervisor.attached = mount_adopt(&options->mount);
    supervisor.worker = (struct child){inheritance->worker, inheritance->fds[FD_CONTROL]};
    watch_worker(&supervisor);
    supervisor.started = supervisor.answers = true;
    reap_previous(&supervisor);
    reload_conclude(&supervisor.reload, inheritance);
    return keep_mount(&supervisor);
}
