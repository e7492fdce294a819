#include "fs/pactfs/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "fs/client/server_file.h"
#include "fs/mount/base/handover.h"
#include "fs/mount/base/kernel.h"
#include "fs/mount/base/log.h"
#include "fs/mount/worker/inflow.h"
#include "fs/pactfs/contact.h"
#include "fs/pactfs/packet.h"
#include "fs/pactfs/signals.h"
#include "proto/base/memory.h"
#include "proto/os/descriptors.h"
#include "proto/os/heap_trimmer.h"
#include "proto/os/log_queue.h"
#include "replica/runtime/embedded.h"

enum { BUSY_TRIES = 100, BUSY_WAIT_MS = 20 };

static _Atomic int failure; /* why the embedded replica ended */
static int supervisor;      /* the socket */
static bool waits;          /* the mount is there, and replicas are waited for in the background */

/* --- signals: blocked in every thread, waited for in the main one --- */

static void on_ended(void *arg)
{
    (void)arg;
    kill(getpid(), SIGUSR1);
}

static void on_failed(void *arg, int code)
{
    (void)arg;
    atomic_store(&failure, code != ERR_OK ? code : ERR_IO);
    kill(getpid(), SIGUSR1);
}

/* --- the supervisor --- */

static bool say(char word)
{
    return send(supervisor, &word, 1, MSG_NOSIGNAL) == 1;
}

void say_cannot(int peer, const char *reason)
{
    char *message = mem_format("%c%s", SAY_CANNOT, reason);
    send(peer, message, strlen(message), MSG_NOSIGNAL);
    free(message);
}

/* Ends the process, and leaves the session to the next worker. */
__attribute__((noreturn)) static void leave_mount(int status)
{
    log_queue_flush();
    _exit(status);
}

static void hear_supervisor(struct mount *mount)
{
    char word = 0, text[512];
    if (recv(supervisor, &word, 1, MSG_DONTWAIT) == 0)
        leave_mount(STATUS_FAILED);
    if (word != SAY_DRAIN)
        return;
    if (mount_drain(mount, text, sizeof text) == ERR_OK)
        leave_mount(0);
    say_cannot(supervisor, text);
}

/* The mount's end is the supervisor's to decide, or our own; one that others send here ends this process at most, as
 * SIGKILL would. From a terminal both of us get it. */
static void wait_for_end(struct mount *mount, int signals)
{
    struct pollfd fds[] = {{.fd = signals, .events = POLLIN}, {.fd = supervisor, .events = POLLIN}};
    struct signalfd_siginfo info;
    for (;;) {
        poll(fds, 2, -1);
        if (read(signals, &info, sizeof info) != sizeof info)
            hear_supervisor(mount);
        else if ((pid_t)info.ssi_pid == getpid() || (pid_t)info.ssi_pid == getppid())
            return;
        else
            say(SAY_TOLD);
    }
}

/* The descriptor of the mount, which the supervisor makes and keeps. */
static int ask_for_device(void)
{
    char word = SAY_NO;
    int device = -1;
    if (!say(SAY_ATTACH) || packet_receive(supervisor, &word, 1, &device, 1) != 1 || word != SAY_ATTACH)
        return -1;
    return device;
}

void leave_terminal(void)
{
    if (setsid() < 0)
        log_line("cannot leave the process group: %s", strerror(errno));
    if (chdir("/"))
        log_line("cannot leave the directory: %s", strerror(errno));
    log_to_syslog("pactfs");
    log_queue_flush();
    if (!log_leave_standard())
        log_line("cannot leave the terminal: %s", strerror(errno));
}

/* Whoever started us need not wait. */
static void go_on_waiting(void *arg)
{
    const struct options *options = arg;
    if (!options->foreground)
        leave_terminal();
    waits = true;
    say(SAY_WAITS);
}

/* False: nobody waits for the mount any more. */
static bool say_answers(const struct options *options, const struct mount *mount, bool again)
{
    if (again)
        log_at(LOG_NOTICE, "a new worker goes on with the mount at %s", options->mount.mountpoint);
    else if (options->foreground || waits)
        log_at(LOG_INFO, "the mount answers at %s", options->mount.mountpoint);
    if (!options->foreground && !again && !waits)
        leave_terminal();
    const struct kernel_lacks lacks = kernel_lacks(mount);
    if (*lacks.names && !again)
        log_at(LOG_INFO, "this kernel lacks:%s; see KERNELS in pactfs-semantics(7)", lacks.names);
    return say(SAY_ANSWERS);
}

/* --- the replica --- */

/* That of a worker that was killed may be about to end. */
static int start_embedded(struct options *options, struct embedded **embedded, char *text, size_t text_len)
{
    static char address[256];
    struct timespec wait = {.tv_nsec = BUSY_WAIT_MS * 1000000L};
    int code, tries = BUSY_TRIES;
    options->mount.servers = address;
    while ((code = embedded_start(options->directory, &options->replica, on_failed, NULL, embedded, address,
                                  sizeof address, &options->mount.keys, text, text_len)) == ERR_BUSY &&
           --tries)
        nanosleep(&wait, NULL);
    return code;
}

static int find_servers(struct options *options, struct embedded **embedded, char *text, size_t text_len)
{
    options->mount.servers = options->addresses;
    return options->directory ? start_embedded(options, embedded, text, text_len) : ERR_OK;
}

/* The next start of the mount must find a member that still exists. */
static void update_server_file(void *arg, const char *servers)
{
    const struct options *options = arg;
    char text[512];
    if (server_file_update(options->server_file, servers, text, sizeof text) != ERR_OK)
        log_line("the members have changed, but the list of servers cannot be updated: %s", text);
}

static int status_of_start(const struct options *options, int code)
{
    const bool passes = code == ERR_TOO_MANY || code == ERR_BUSY || code == ERR_UNREACHABLE || code == ERR_NO_QUORUM;
    return passes || options->mount.in_use ? STATUS_FAILED : status_of_failed_start(options);
}

/* Returns a descriptor for the awaited signals, or -1. */
static int prepare_process(const struct options *options)
{
    const sigset_t awaited = signals_awaited();
    sigset_t unblocked;
    prctl(PR_SET_NAME, "pactfs-worker");
    /* Writing a core would wait for all threads, and a ghost's for an answer that only the next worker can give. */
    if (geteuid() == 0)
        prctl(PR_SET_DUMPABLE, 0);
    options_set_title(options, "pactfs-worker");
    close(options->handover_fd);
    close(options->versions_fd);
    sigemptyset(&unblocked);
    sigaddset(&unblocked, SIGCHLD);
    sigaddset(&unblocked, INFLOW_WAKE_SIGNAL);
    sigprocmask(SIG_UNBLOCK, &unblocked, NULL);
    return signalfd(-1, &awaited, SFD_CLOEXEC | SFD_NONBLOCK);
}

static int run_as_worker(struct options *options, int control)
{
    struct embedded *embedded = NULL;
    struct mount *mount = NULL;
    char text[512] = "";
    const bool again = options->mount.in_use && !options->mount.former_name;
    supervisor = control;
    options->mount.ended = on_ended;
    options->mount.waits = go_on_waiting;
    options->mount.members = options->server_file ? update_server_file : NULL;
    options->mount.arg = options;
    options->mount.attach = ask_for_device;
    const int signals = prepare_process(options);
    int code = descriptors_allow(text, sizeof text);
    if (code == ERR_OK && signals < 0)
        code = ERR_TOO_MANY;
    if (code == ERR_OK)
        code = find_servers(options, &embedded, text, sizeof text);
    if (code == ERR_OK)
        code = mount_start(&options->mount, &mount, text, sizeof text);
    if (code != ERR_OK && options->mount.is_on_trial) {
        say_cannot(supervisor, *text ? text : error_text(code));
        leave_mount(code == ERR_ACCESS ? STATUS_PERMANENT : STATUS_FAILED);
    }
    if (code != ERR_OK)
        log_at(LOG_ERR, "%s", *text ? text : error_text(code));
    if (code == ERR_OK && say_answers(options, mount, again))
        wait_for_end(mount, signals);
    int failed = atomic_load(&failure);
    if (failed)
        log_at(LOG_ERR, "the embedded replica has ended: %s", error_text(failed));
    if (mount)
        mount_stop(mount);
    if (embedded)
        embedded_stop(embedded);
    char end[] = {SAY_ENDS, (char)(code != ERR_OK ? status_of_start(options, code) : failed ? STATUS_FAILED : 0)};
    if (send(supervisor, end, sizeof end, MSG_NOSIGNAL) < 0)
        log_line("the supervisor has gone: %s", strerror(errno));
    return end[1];
}

int work(struct options *options, int control)
{
    heap_trimmer_start(HEAPS_SHARED);
    return run_as_worker(options, control);
}

/* --- a reload's candidate --- */

static int work_on_trial(struct options *options)
{
    char word = 0;
    if (!say(SAY_READY) || recv(supervisor, &word, 1, 0) != 1 || word != SAY_START)
        return STATUS_FAILED;
    options->mount.in_use = options->mount.is_on_trial = true;
    return run_as_worker(options, supervisor);
}

int work_as_candidate(struct options *options, const struct inheritance *inheritance)
{
    char text[512];
    supervisor = inheritance->fds[FD_CONTROL];
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* The execution of a file with capabilities has cleared this setting. */
    heap_trimmer_start(HEAPS_SHARED);
    if (contact_replica(options, text, sizeof text) != ERR_OK) {
        fprintf(stderr, "%s\n", text);
        return STATUS_FAILED;
    }
    log_queue_flush();
    dup2(inheritance->fds[FD_LOG], STDERR_FILENO);
    close(inheritance->fds[FD_LOG]);
    return work_on_trial(options);
}

int work_for_successor(struct options *options, int control)
{
    char text[512];
    supervisor = control;
    close(options->predecessor);
    heap_trimmer_start(HEAPS_SHARED);
    const int code = contact_same_cluster(options, text, sizeof text);
    if (code == ERR_OK)
        return work_on_trial(options);
    say_cannot(supervisor, text);
    leave_mount(code == ERR_OTHER_CLUSTER ? STATUS_PERMANENT : STATUS_FAILED);
}
