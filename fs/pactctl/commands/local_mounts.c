/* A call to a mount can block beyond any signal, so a child process makes the calls for each mount. */
#include "fs/pactctl/commands/local_mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "fs/job/mount_lease.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"
#include "proto/os/mountinfo.h"

enum { RETRY_MS = 100 };

enum sync_state { SYNC_UNANSWERED, SYNC_BEHIND, SYNC_DONE };

struct local_mount {
    dev_t device;
    char *point;
    pid_t asker;
};

struct local_mounts {
    struct local_mount *list;
    size_t count, room;
    _Atomic enum sync_state *states; /* Shared with the askers. */
};

/* The bind mounts of one mount need only one sync. */
static void list_mounts(struct local_mounts *mounts)
{
    struct mountinfo table;
    mountinfo_open(&table, 0);
    while (mountinfo_next(&table)) {
        bool is_needless = strcmp(table.type, MOUNT_TYPE) != 0;
        for (size_t i = 0; i < mounts->count && !is_needless; i++)
            is_needless = mounts->list[i].device == table.device;
        if (is_needless)
            continue;
        mounts->list = mem_reserve(mounts->list, &mounts->room, mounts->count + 1, sizeof *mounts->list);
        mounts->list[mounts->count++] = (struct local_mount){table.device, mem_text(table.point), 0};
    }
    mountinfo_close(&table);
}

/* A user who may search the root but not list it still reads files there. */
static int open_mount(const char *point)
{
    char control[PATH_MAX];
    const int fd = open(point, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0 || errno != EACCES)
        return fd;
    snprintf(control, sizeof control, "%s/.pact", point);
    return open(control, O_RDONLY | O_CLOEXEC);
}

/* Returns false if another attempt is needed. A mount that is dead or closed to this user shows the job nothing. */
static bool try_sync(const char *point, const uint8_t *cluster, _Atomic enum sync_state *state)
{
    struct lease lease = {0};
    const int fd = open_mount(point);
    if (fd < 0)
        return errno != ETIMEDOUT && access(point, X_OK) != 0;
    const bool names_cluster = mount_lease_read(fd, &lease) == 0;
    const bool is_other = names_cluster && memcmp(lease.cluster, cluster, sizeof lease.cluster) != 0;
    if (names_cluster && !is_other)
        *state = SYNC_BEHIND;
    const bool is_done = is_other || fsync(fd) == 0 || errno == ENOTCONN || errno == EINVAL;
    close(fd);
    return is_done;
}

static pid_t start_asker(const char *point, const uint8_t *cluster, _Atomic enum sync_state *state)
{
    const pid_t asker = fork();
    if (asker < 0)
        *state = SYNC_BEHIND;
    if (asker != 0)
        return asker;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    close_range(0, ~0U, 0);
    while (!try_sync(point, cluster, state))
        pause_ms(RETRY_MS);
    *state = SYNC_DONE;
    _exit(EXIT_DONE);
}

/* Returns the path of the first mount in this state, or NULL. */
static const char *first_in_state(const struct local_mounts *mounts, enum sync_state state)
{
    for (size_t i = 0; i < mounts->count; i++)
        if (mounts->states[i] == state)
            return mounts->list[i].point;
    return NULL;
}

static int await_askers(struct runner *runner, const struct local_mounts *mounts, bool must)
{
    const uint64_t began_ms = clock_boot_ms();
    const char *silent, *behind;
    for (;;) {
        silent = first_in_state(mounts, SYNC_UNANSWERED);
        behind = first_in_state(mounts, SYNC_BEHIND);
        const uint32_t patience_ms = behind ? MOUNT_SYNC_WAIT_MS : MOUNT_ANSWER_WAIT_MS;
        const uint64_t until_ms = began_ms + (must ? patience_ms : NO_LEADER_GRACE_MS);
        if ((!silent && !behind) || clock_boot_ms() >= until_ms)
            break;
        if (runner_wait(runner, until_ms) == RUNNER_SIGNAL)
            return ERR_INTERRUPTED;
    }
    if (must && behind)
        fail("the mount at %s has no leader, so the command could read old data there; -m runs it all the same",
             behind);
    else if (must && silent)
        fail("warning: the mount at %s does not answer, so the command may read old data there", silent);
    return behind || (silent && !must) ? ERR_NO_QUORUM : ERR_OK;
}

int local_mounts_sync(struct runner *runner, const uint8_t cluster[CLUSTER_ID_BYTES], bool must)
{
    struct local_mounts mounts = {0};
    list_mounts(&mounts);
    const size_t bytes = (mounts.count + 1) * sizeof *mounts.states;
    void *shared = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    mounts.states = mem_check(shared == MAP_FAILED ? NULL : shared);
    for (size_t i = 0; i < mounts.count; i++)
        mounts.list[i].asker = start_asker(mounts.list[i].point, cluster, &mounts.states[i]);
    const int code = await_askers(runner, &mounts, must);
    for (size_t i = 0; i < mounts.count; i++) {
        const pid_t asker = mounts.list[i].asker;
        if (asker > 0 && waitpid(asker, NULL, mounts.states[i] == SYNC_DONE ? 0 : WNOHANG) == 0)
            kill(asker, SIGKILL);
        free(mounts.list[i].point);
    }
    free(mounts.list);
    munmap(shared, bytes);
    return code;
}

static uint64_t ask_root(const char *point, const uint8_t *cluster)
{
    struct lease lease = {0};
    char id[32] = "";
    const int fd = open_mount(point);
    const bool is_ours =
        fd >= 0 && mount_lease_read(fd, &lease) == 0 && memcmp(lease.cluster, cluster, sizeof lease.cluster) == 0;
    return is_ours && fgetxattr(fd, "user.pact.id", id, sizeof id - 1) > 0 ? strtoull(id, NULL, 10) : 0;
}

uint64_t local_mount_root(const char *point, const uint8_t cluster[CLUSTER_ID_BYTES])
{
    uint64_t id = 0;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return 0;
    const pid_t asker = fork();
    if (asker == 0) {
        dup2(ends[1], STDIN_FILENO);
        close_range(1, ~0U, 0);
        id = ask_root(point, cluster);
        _exit(write(STDIN_FILENO, &id, sizeof id) < 0);
    }
    close(ends[1]);
    if (poll(&(struct pollfd){.fd = ends[0], .events = POLLIN}, 1, MOUNT_ANSWER_WAIT_MS) == 1)
        (void)!read(ends[0], &id, sizeof id);
    else if (asker > 0)
        kill(asker, SIGKILL);
    close(ends[0]);
    return id;
}
