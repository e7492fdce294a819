#include "fs/pactfs/reload.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/base/log.h"
#include "fs/pactfs/offer.h"
#include "fs/pactfs/packet.h"
#include "fs/pactfs/worker.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"

enum { START_MS = 60000, KILLED_EXIT_MS = 1000 };

static void enter_reload_state(struct reload *reload, enum reload_state state)
{
    const bool is_takeover = reload->kind == RELOAD_TAKEOVER;
    if (state == RELOAD_RETIRED)
        assert(is_takeover && reload->state == RELOAD_STARTS);
    else
        assert(state == RELOAD_IDLE || state == reload->state + 1);
    assert((reload->asker < 0) == (state == RELOAD_IDLE || state == RELOAD_RETIRED));
    assert((reload->candidate.pid > 0) == (!is_takeover && (state == RELOAD_CHECKS || state == RELOAD_DRAINS)));
    assert((reload->foreign_worker >= 0) == (is_takeover && (state == RELOAD_DRAINS || state == RELOAD_STARTS)));
    reload->state = state;
    reload->entered_ms = clock_boot_ms();
}

static void close_if_open(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

static struct inheritance inheritance_of(const struct options *options, int control)
{
    return (struct inheritance){.format = HANDOVER_FORMAT,
                                .fds = {[FD_DEVICE] = options->mount.device,
                                        [FD_HANDOVER] = options->handover_fd,
                                        [FD_VERSIONS] = options->versions_fd,
                                        [FD_CHECKPOINT] = options->mount.checkpoint,
                                        [FD_CONTROL] = control,
                                        [FD_LOG] = -1,
                                        [FD_LISTENER] = -1,
                                        [FD_ASKER] = -1},
                                .launch = options->launch};
}

/* --- the candidate --- */

__attribute__((noreturn)) static void become_candidate(const struct options *options, int control, int messages)
{
    struct inheritance inheritance = inheritance_of(options, control);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    inheritance.fds[FD_LOG] = dup(STDERR_FILENO);
    dup2(messages, STDERR_FILENO);
    fputs(strerror(inheritance_exec(&inheritance, options->arguments)), stderr);
    _exit(STATUS_FAILED);
}

/* Returns false with errno if there is no candidate. */
static bool start_candidate(struct reload *reload)
{
    int control[2], messages[2];
    if (stat(reload->options->launch.program, &reload->program) ||
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, control))
        return false;
    const bool has_pipe = !pipe2(messages, O_CLOEXEC | O_NONBLOCK);
    const pid_t pid = has_pipe ? fork() : -1;
    if (pid == 0)
        become_candidate(reload->options, control[1], messages[1]);
    close(control[1]);
    if (has_pipe)
        close(messages[1]);
    if (pid > 0) {
        reload->candidate = (struct child){pid, control[0]};
        reload->messages = messages[0];
        return true;
    }
    close(control[0]);
    if (has_pipe)
        close(messages[0]);
    return false;
}

/* Returns the wait status. A process that has begun to exit keeps its own status. */
static int end_candidate(struct reload *reload)
{
    int status = SIGKILL;
    kill(reload->candidate.pid, SIGKILL);
    waitpid(reload->candidate.pid, &status, 0);
    close(reload->candidate.control);
    close(reload->messages);
    reload->candidate.pid = 0;
    return status;
}

/* --- failures --- */

__attribute__((format(printf, 3, 4))) static void fail_reload(struct reload *reload, int status, const char *format,
                                                              ...)
{
    char text[RELOAD_TEXT_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (reload->candidate.pid)
        end_candidate(reload);
    close_if_open(&reload->foreign_worker);
    log_line("the reload has failed: %s", text);
    reload_socket_answer(reload->asker, status, text);
    reload->asker = -1;
    enter_reload_state(reload, RELOAD_IDLE);
}

/* The first reason is the most exact one. */
static void note_failure(struct reload *reload, const char *reason)
{
    if (!*reload->failure)
        snprintf(reload->failure, sizeof reload->failure, "%.*s", (int)strcspn(reason, "\n"), reason);
}

static void note_wait_status(struct reload *reload, int status)
{
    char text[64];
    snprintf(text, sizeof text, "it has ended with status %d", WEXITSTATUS(status));
    note_failure(reload, WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : text);
}

/* A program that does not know the format or the options will not know them at the next request either. */
static void reject_candidate(struct reload *reload)
{
    char said[RELOAD_TEXT_BYTES] = "";
    if (read(reload->messages, said, sizeof said - 1) > 0)
        note_failure(reload, said);
    const int status = end_candidate(reload), code = WIFEXITED(status) ? WEXITSTATUS(status) : STATUS_FAILED;
    note_wait_status(reload, status);
    fail_reload(reload, code == STATUS_USAGE || code == STATUS_PERMANENT ? STATUS_PERMANENT : STATUS_FAILED,
                "%s cannot take over: %s", reload->options->launch.program, reload->failure);
}

static void reject_successor(struct reload *reload)
{
    fail_reload(reload, STATUS_FAILED, "the new pactfs cannot take over: %s", reload->failure);
}

static void report_return(struct reload *reload)
{
    fail_reload(reload, STATUS_FAILED, "the new worker has failed, so the old program has taken over again: %s",
                reload->failure);
}

/* --- deadlines --- */

/* If the new worker does not renew the session, the old program must return in time to save that session. But a worker
 * that has begun to serve cannot be replaced without a loss, and an embedded replica would only begin its start anew.
 * A successor's worker must always renew, because its whole container can be frozen. */
static uint64_t start_deadline_ms(const struct reload *reload)
{
    const struct handover *handover = reload->options->mount.handover;
    const uint64_t latest_ms = reload->entered_ms + START_MS;
    const bool has_begun = reload->kind == RELOAD_IN_PLACE && !atomic_load(&handover->has_checkpoint);
    if (reload->options->mount.embedded || has_begun || *reload->failure)
        return latest_ms;
    const uint64_t alive_ms = number_max(reload->entered_ms, atomic_load(&handover->client.renewed_ms));
    return number_min(latest_ms, alive_ms + handover->client.timeout_ms * 2 / 5);
}

static uint64_t reload_deadline_ms(const struct reload *reload)
{
    if (reload->state == RELOAD_STARTS)
        return start_deadline_ms(reload);
    return reload->entered_ms + (reload->state == RELOAD_DRAINS ? RELOAD_DRAIN_MS : RELOAD_CHECK_MS);
}

static void miss_deadline(struct reload *reload, struct child worker)
{
    note_failure(reload, "it does not answer");
    if (reload->state == RELOAD_CHECKS && reload->kind == RELOAD_TAKEOVER)
        reject_successor(reload);
    else if (reload->state == RELOAD_CHECKS)
        reject_candidate(reload);
    else if (reload->state == RELOAD_DRAINS)
        fail_reload(reload, STATUS_FAILED, "the worker does not answer");
    else if (reload->state == RELOAD_STARTS)
        kill(worker.pid, SIGKILL);
    else
        report_return(reload);
}

static int time_left_ms(const struct reload *reload)
{
    const uint64_t now_ms = clock_boot_ms();
    return (int)(number_max(reload_deadline_ms(reload), now_ms + 1) - now_ms);
}

int reload_awaits(const struct reload *reload, bool serves, struct pollfd fds[2])
{
    fds[0] = fds[1] = (struct pollfd){.fd = -1, .events = POLLIN};
    if (reload->state == RELOAD_IDLE) {
        fds[0].fd = reload->listener;
        fds[1].fd = serves ? reload->takeover_listener : -1;
        return -1;
    }
    if (reload->state == RELOAD_CHECKS)
        fds[0].fd = reload->kind == RELOAD_TAKEOVER ? reload->asker : reload->candidate.control;
    return time_left_ms(reload);
}

/* --- a successor --- */

static bool signal_foreign_worker(const struct reload *reload, int signal)
{
    return syscall(SYS_pidfd_send_signal, reload->foreign_worker, signal, NULL, 0) == 0;
}

static bool is_readable_within(int fd, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) == 1;
}

/* Returns whether the successor has said this word. Otherwise it notes the failure. */
static bool read_successor_reply(struct reload *reload, enum control_word expected)
{
    char said[RELOAD_TEXT_BYTES] = "";
    packet_receive(reload->asker, said, sizeof said - 1, &reload->foreign_worker, expected == SAY_READY ? 1 : 0);
    if (*said == (char)expected)
        return true;
    note_failure(reload, *said == SAY_CANNOT ? said + 1 : "it has ended");
    return false;
}

/* A killed worker runs no further instruction, but must still release its files. The wait for that has a limit, because
 * the kernel holds a ghost thread until our next worker answers. */
static void take_mount_back(struct reload *reload)
{
    signal_foreign_worker(reload, SIGKILL);
    is_readable_within(reload->foreign_worker, KILLED_EXIT_MS);
    close_if_open(&reload->foreign_worker);
    enter_reload_state(reload, RELOAD_RETURNS);
}

/* This process has no worker meanwhile, and so nothing else to wait for. */
static void start_successor(struct reload *reload)
{
    enter_reload_state(reload, RELOAD_STARTS);
    send(reload->asker, &(char){SAY_START}, 1, MSG_NOSIGNAL);
    while (!*reload->failure && !is_readable_within(reload->asker, time_left_ms(reload)))
        if (clock_boot_ms() >= reload_deadline_ms(reload))
            note_failure(reload, "it does not answer");
    shutdown(reload->asker, SHUT_RD);
    if (!read_successor_reply(reload, SAY_ANSWERS)) {
        take_mount_back(reload);
        return;
    }
    close_if_open(&reload->foreign_worker);
    close_if_open(&reload->asker);
    enter_reload_state(reload, RELOAD_RETIRED);
}

/* --- the steps --- */

void reload_listen(struct reload *reload)
{
    const struct mount_options *mount = &reload->options->mount;
    if (reload->listener < 0)
        reload->listener = reload_socket_listen(mount->handover->device);
    if (reload->takeover_listener < 0 && mount->takeover)
        reload->takeover_listener = takeover_socket_listen(mount->handover->device);
}

void reload_stop_listening(struct reload *reload)
{
    close_if_open(&reload->listener);
    close_if_open(&reload->takeover_listener);
}

/* The kernel gives the device number to the next mount at once, while our worker may still be closing its session. A
 * request to our address is then meant for that mount. */
static void stop_listening_if_unmounted(struct reload *reload)
{
    struct pollfd device = {.fd = reload->options->mount.device};
    if (poll(&device, 1, 0) == 1 && (device.revents & POLLERR))
        reload_stop_listening(reload);
}

/* A successor waits in the queue until the mount serves, or has ended and can be made anew. */
static void accept_asker(struct reload *reload, bool serves)
{
    reload->kind = RELOAD_IN_PLACE;
    reload->asker = reload_socket_accept(reload->listener);
    if (reload->asker >= 0 || !serves)
        return;
    reload->kind = RELOAD_TAKEOVER;
    reload->asker = takeover_socket_accept(reload->takeover_listener);
}

static void accept_reload(struct reload *reload, bool serves)
{
    const struct options *options = reload->options;
    stop_listening_if_unmounted(reload);
    accept_asker(reload, serves);
    *reload->failure = '\0';
    if (reload->asker < 0)
        return;
    if (!serves)
        fail_reload(reload, STATUS_FAILED, "the mount waits for a replica, or is ending");
    else if (options->handover_fd < 0 || (options->mount.versioned && options->versions_fd < 0))
        fail_reload(reload, STATUS_PERMANENT,
                    "the mount was started with a limit on the size of files; restart the mount");
    else if (reload->kind == RELOAD_TAKEOVER && !offer_send(reload->asker, options))
        fail_reload(reload, STATUS_FAILED, "the mount cannot be offered to the new pactfs: %s", strerror(errno));
    else if (reload->kind == RELOAD_IN_PLACE && !start_candidate(reload))
        fail_reload(reload, STATUS_FAILED, "%s: %s", options->launch.program, strerror(errno));
    else
        enter_reload_state(reload, RELOAD_CHECKS);
}

static void begin_drain(struct reload *reload, struct child worker)
{
    send(worker.control, &(char){SAY_DRAIN}, 1, MSG_NOSIGNAL);
    enter_reload_state(reload, RELOAD_DRAINS);
}

static void hear_candidate(struct reload *reload, struct child worker)
{
    char word = 0;
    if (recv(reload->candidate.control, &word, 1, MSG_DONTWAIT) < 0 && errno == EAGAIN)
        return;
    if (word != SAY_READY) {
        reject_candidate(reload);
        return;
    }
    begin_drain(reload, worker);
}

/* Without the right to kill the new worker, this process could not take the mount back. */
static void check_successor(struct reload *reload, struct child worker)
{
    if (!is_readable_within(reload->asker, 0))
        return;
    if (!read_successor_reply(reload, SAY_READY))
        reject_successor(reload);
    else if (!signal_foreign_worker(reload, 0))
        fail_reload(reload, STATUS_FAILED, "the running mount cannot signal the new worker: %s", strerror(errno));
    else
        begin_drain(reload, worker);
}

void reload_step(struct reload *reload, struct child worker, bool serves)
{
    if (reload->state == RELOAD_IDLE)
        accept_reload(reload, serves);
    else if (clock_boot_ms() >= reload_deadline_ms(reload))
        miss_deadline(reload, worker);
    else if (reload->state == RELOAD_CHECKS && !serves)
        fail_reload(reload, STATUS_FAILED, "the mount has ended");
    else if (reload->state == RELOAD_CHECKS && reload->kind == RELOAD_TAKEOVER)
        check_successor(reload, worker);
    else if (reload->state == RELOAD_CHECKS)
        hear_candidate(reload, worker);
}

void reload_refused(struct reload *reload, const char *reason)
{
    if (reload->state == RELOAD_DRAINS)
        fail_reload(reload, STATUS_FAILED, "%s", reason);
    else
        note_failure(reload, reason);
}

bool reload_replace(struct reload *reload, struct child *worker, int status)
{
    if (reload->state == RELOAD_DRAINS && atomic_load(&reload->options->mount.handover->has_checkpoint)) {
        if (reload->kind == RELOAD_TAKEOVER) {
            start_successor(reload);
            return false;
        }
        *worker = reload->candidate;
        reload->candidate.pid = 0;
        close(reload->messages);
        send(worker->control, &(char){SAY_START}, 1, MSG_NOSIGNAL);
        enter_reload_state(reload, RELOAD_STARTS);
        return true;
    }
    if (reload->state == RELOAD_CHECKS || reload->state == RELOAD_DRAINS) {
        fail_reload(reload, STATUS_FAILED, "the worker has ended meanwhile");
    } else if (reload->state == RELOAD_STARTS) {
        note_wait_status(reload, status);
        enter_reload_state(reload, RELOAD_RETURNS);
    }
    return false;
}

static bool is_program_unchanged(const struct reload *reload)
{
    const struct stat *tried = &reload->program;
    struct stat now;
    return !stat(reload->options->launch.program, &now) && now.st_dev == tried->st_dev && now.st_ino == tried->st_ino &&
           now.st_ctim.tv_sec == tried->st_ctim.tv_sec && now.st_ctim.tv_nsec == tried->st_ctim.tv_nsec;
}

/* A supervisor that fails ends the mount, so only the program that has just worked may become one. */
static void replace_supervisor(struct reload *reload, struct child worker)
{
    struct inheritance inheritance = inheritance_of(reload->options, worker.control);
    const char *reason = "the program was replaced meanwhile";
    inheritance.worker = worker.pid;
    inheritance.fds[FD_LISTENER] = reload->listener;
    inheritance.fds[FD_ASKER] = reload->asker;
    if (is_program_unchanged(reload))
        reason = strerror(inheritance_exec(&inheritance, reload->options->arguments));
    fail_reload(reload, STATUS_FAILED, "only the worker is new, so reload again: %s", reason);
}

void reload_answered(struct reload *reload, struct child worker)
{
    if (reload->state == RELOAD_STARTS && !*reload->failure)
        replace_supervisor(reload, worker);
    else if (reload->state == RELOAD_RETURNS)
        report_return(reload);
}

void reload_conclude(struct reload *reload, const struct inheritance *inheritance)
{
    reload->listener = inheritance->fds[FD_LISTENER];
    reload_listen(reload);
    log_at(LOG_NOTICE, "the mount at %s is reloaded, and runs release %s", inheritance->launch.mountpoint,
           PACT_VERSION);
    reload_socket_answer(inheritance->fds[FD_ASKER], 0, "");
}
