#include "fs/pactfs/successor.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/mount/base/handover.h"
#include "fs/pactfs/offer.h"
#include "fs/pactfs/packet.h"
#include "fs/pactfs/signals.h"
#include "fs/pactfs/worker.h"
#include "proto/base/memory.h"
#include "proto/os/stderr_line.h"

enum {
    ANSWER_MS = RELOAD_CHECK_MS + RELOAD_DRAIN_MS, /* A predecessor that runs meets its own deadlines first. */
    RETRY_MS = 20,
    CONNECT_TRIES = 100, /* Nobody listens for a moment while one supervisor replaces another. */
    LOCK_TRIES = 750,    /* Any user can hold the lock, so the start goes on without it in the end. */
    NO_OFFER = -1,
};

/* Tells the user and the predecessor, and returns the status. */
static int fail_takeover(const struct options *options, int status, const char *reason)
{
    if (options->predecessor >= 0)
        say_cannot(options->predecessor, reason);
    stderr_line("pactfs", "cannot take over %s: %s", options->mountpoint, reason);
    return status;
}

static bool is_refusal(const char *said)
{
    return isdigit((unsigned char)*said) && *said != '0';
}

/* --- finding the predecessor --- */

/* Two starts at once must not both find the mount point free. The directory above is all that two installations share.
 * On another FUSE file system, which may be a pactfs, the lock could wait or reach other hosts. */
static void lock_start(struct options *options)
{
    const char *path = options->launch.mountpoint, *name = strrchr(path, '/');
    char *parent = mem_copy(path, name ? (size_t)(name - path) + 1 : 0);
    struct statfs above;
    if (statfs(parent, &above) == 0 && above.f_type != FUSE_SUPER_MAGIC)
        options->start_lock = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    free(parent);
    for (int i = 0; i < LOCK_TRIES && flock(options->start_lock, LOCK_EX | LOCK_NB) && errno == EWOULDBLOCK; i++)
        poll(NULL, 0, RETRY_MS);
}

void successor_unlock(struct options *options)
{
    if (options->start_lock < 0)
        return;
    flock(options->start_lock, LOCK_UN); /* The worker has a copy of the descriptor. */
    close(options->start_lock);
    options->start_lock = -1;
}

/* Keeps the lock if the result is true. */
static bool reserve_mountpoint(struct options *options)
{
    lock_start(options);
    if (!mount_is_served(options->launch.mountpoint))
        return true;
    successor_unlock(options);
    return false;
}

static void leave_predecessor(struct options *options)
{
    close(options->predecessor);
    options->predecessor = -1;
}

/* Returns NO_OFFER if that supervisor has ended or was replaced. */
static int receive_offer(struct options *options)
{
    static union {
        struct carried_offer offer;
        char refusal[sizeof(struct carried_offer) + 1];
    } said;
    struct mount_options *mount = &options->mount;
    char text[RELOAD_TEXT_BYTES];
    int fds[OFFER_FDS];
    if (poll(&(struct pollfd){.fd = options->predecessor, .events = POLLIN}, 1, ANSWER_MS) == 0)
        return fail_takeover(options, STATUS_FAILED, "the running mount does not answer; see its log");
    const ssize_t got = packet_receive(options->predecessor, &said, sizeof said.offer, fds, OFFER_FDS);
    if (got <= 0) {
        leave_predecessor(options);
        return NO_OFFER;
    }
    if (is_refusal(said.refusal))
        return fail_takeover(options, *said.refusal - '0', said.refusal + 1);
    if (offer_check(&said.offer, (size_t)got, options, text, sizeof text) != ERR_OK)
        return fail_takeover(options, STATUS_PERMANENT, text);
    if (fds[mount->versioned ? OFFER_VERSIONS : OFFER_CHECKPOINT] < 0)
        return fail_takeover(options, STATUS_FAILED, "the mount's descriptors have not arrived");
    mount->mountpoint = options->launch.mountpoint;
    mount->former_name = said.offer.servers;
    mount->former_mountpoint = said.offer.mountpoint;
    mount->device = fds[OFFER_DEVICE];
    mount->checkpoint = fds[OFFER_CHECKPOINT];
    options->handover_fd = fds[OFFER_HANDOVER];
    options->versions_fd = fds[OFFER_VERSIONS];
    return 0;
}

/* The socket is asked before the mount, because a call to the mount has no deadline. */
int successor_find(struct options *options)
{
    for (int i = 0; i < CONNECT_TRIES; i++) {
        struct found_mount found;
        if (reload_socket_find_mount(options->mountpoint, options->launch.mountpoint, &found)) {
            if (found.owner != geteuid())
                return fail_takeover(options, STATUS_PERMANENT, ONLY_OWNER_TAKES_OVER);
            if (!found.is_whole)
                return fail_takeover(options, STATUS_USAGE, "only a subdirectory of a mount is bound there");
            options->predecessor = takeover_socket_connect(found.device);
        }
        const int status = options->predecessor >= 0 ? receive_offer(options) : NO_OFFER;
        if (status != NO_OFFER)
            return status;
        if (reserve_mountpoint(options))
            return 0;
        poll(NULL, 0, RETRY_MS);
    }
    return fail_takeover(
        options, STATUS_PERMANENT,
        "the running mount was started without -o takeover, or with another /run/pactfs; end it first");
}

/* --- the takeover --- */

struct takeover {
    const struct options *options;
    struct child worker;
    int signals; /* A signalfd for the signals to end. */
};

/* A worker that has failed ends at once, and its status says whether another attempt could succeed. */
static int report_worker(const struct takeover *takeover, const char *said)
{
    siginfo_t end = {0};
    if (*said != SAY_CANNOT)
        return fail_takeover(takeover->options, STATUS_FAILED, "the new worker has ended");
    waitid(P_PID, (id_t)takeover->worker.pid, &end, WEXITED | WNOWAIT);
    const bool is_permanent = end.si_code == CLD_EXITED && end.si_status == STATUS_PERMANENT;
    return fail_takeover(takeover->options, is_permanent ? STATUS_PERMANENT : STATUS_FAILED, said + 1);
}

/* Waits for the next word of the predecessor or the worker. Returns 0 if it is the expected one. While the worker
 * starts, the predecessor keeps the deadline. If the predecessor dies then, only this worker can still save the mount.
 */
static int await_word(const struct takeover *takeover, enum control_word expected)
{
    const struct options *options = takeover->options;
    struct pollfd fds[] = {{.fd = takeover->signals, .events = POLLIN},
                           {.fd = options->predecessor, .events = POLLIN},
                           {.fd = takeover->worker.control, .events = POLLIN}};
    for (;;) {
        char said[RELOAD_TEXT_BYTES + 2] = "";
        if (poll(fds, 3, expected == SAY_ANSWERS ? -1 : ANSWER_MS) <= 0)
            return fail_takeover(options, STATUS_FAILED, "the running mount does not answer; see its log");
        if (fds[0].revents)
            return fail_takeover(options, STATUS_FAILED, "a signal has cancelled the takeover");
        packet_receive(fds[1].revents ? fds[1].fd : fds[2].fd, said, sizeof said - 1, NULL, 0);
        if (*said == (char)expected)
            return 0;
        if (!fds[1].revents)
            return report_worker(takeover, said);
        if (is_refusal(said))
            return fail_takeover(options, *said - '0', said + 1);
        if (expected != SAY_ANSWERS)
            return fail_takeover(options, STATUS_FAILED, "the running mount has ended");
        fds[1].fd = -1;
    }
}

/* If the word cannot be sent, the next read shows why. */
static int ask_for_drain(const struct takeover *takeover)
{
    const int worker = (int)syscall(SYS_pidfd_open, takeover->worker.pid, 0);
    if (worker < 0)
        return fail_takeover(takeover->options, STATUS_FAILED, strerror(errno));
    packet_send(takeover->options->predecessor, &(char){SAY_READY}, 1, &worker, 1);
    close(worker);
    return await_word(takeover, SAY_START);
}

static int start_serving(const struct takeover *takeover)
{
    packet_send(takeover->worker.control, &(char){SAY_START}, 1, NULL, 0);
    return await_word(takeover, SAY_ANSWERS);
}

/* A predecessor that has given up sends a refusal before it closes its end. */
static int claim_mount(const struct options *options)
{
    char said[RELOAD_TEXT_BYTES + 2] = "";
    if (packet_send(options->predecessor, &(char){SAY_ANSWERS}, 1, NULL, 0))
        return 0;
    poll(&(struct pollfd){.fd = options->predecessor, .events = POLLIN}, 1, ANSWER_MS);
    if (packet_receive(options->predecessor, said, sizeof said - 1, NULL, 0) == 0)
        return 0;
    return fail_takeover(options, STATUS_FAILED, is_refusal(said) ? said + 1 : "the deadline has passed");
}

int successor_take_over(struct options *options, struct child worker, struct reload *reload)
{
    const sigset_t signals = signals_awaited();
    const struct takeover takeover = {options, worker, signalfd(-1, &signals, SFD_CLOEXEC)};
    int status = await_word(&takeover, SAY_READY);
    if (!status)
        status = ask_for_drain(&takeover);
    if (!status)
        status = start_serving(&takeover);
    if (!status) {
        /* A `pactfs --reload` in the predecessor's queue looks for us as soon as the predecessor has retired. */
        reload->listener = reload_socket_listen(options->mount.handover->device);
        status = claim_mount(options);
    }
    if (status)
        kill(worker.pid, SIGKILL);
    else
        reload_listen(reload);
    close(takeover.signals);
    leave_predecessor(options);
    return status;
}
