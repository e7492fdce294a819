#include "fs/recipes/base/outage.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>

#include "fs/client/text/lease_text.h"
#include "fs/job/message.h"
#include "fs/job/runner.h"
#include "fs/recipes/base/files.h"
#include "fs/recipes/base/mounted.h"
#include "fs/recipes/base/own_session.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "proto/os/signals.h"

enum { OUTAGE_POLL_MS = 500 };
/* A failover is shorter. The own session's timeout is no measure, because other hosts may have shorter timeouts. */
enum { OUTAGE_SILENCE_MS = 3000 };
/* A service needs this long for a new session, its check and its entry. */
enum { REGISTER_AGAIN_MS = 15000 };

static _Atomic uint64_t last_outage_ms;

static bool is_mounted_read_only(const char *directory)
{
    struct statvfs filesystem;
    return statvfs(directory, &filesystem) == 0 && (filesystem.f_flag & ST_RDONLY) != 0;
}

/* A refused call has done nothing, and is repeated without a leader. Its next error then shows a lost session, even if
 * the replicas never take the mount back. */
bool outage_wait(const char *directory, int error)
{
    static bool is_reported;
    if (!is_outage_errno(error) || (error == EROFS && is_mounted_read_only(directory))) {
        is_reported = false;
        return false;
    }
    if (session_is_rejected(directory)) {
        fail("%s: the replicas refuse this mount; see the mount's log", directory);
        return false;
    }
    if (!is_reported)
        fail("%s: no leader answers; waiting", directory);
    is_reported = true;
    do
        pause_ms(OUTAGE_POLL_MS);
    while (error == ETIMEDOUT && is_outage_errno(mounted_sync(directory)) && !session_is_rejected(directory));
    return true;
}

static int remove_if_same(const char *path, const struct stat *status)
{
    struct stat named;
    if (stat(path, &named) != 0)
        return errno;
    return !is_same_inode(&named, status) || remove(path) == 0 ? 0 : errno;
}

int outage_remove(const char *path, const struct stat *status)
{
    int error;
    do
        error = remove_if_same(path, status);
    while (outage_wait(pathname_parent(path).text, error));
    return error == ENOENT ? 0 : error;
}

uint32_t outage_silence_ms(const char *directory)
{
    char text[LEASE_TEXT_BYTES] = "";
    struct lease lease;
    if (getxattr(directory, LEASE_XATTR, text, sizeof text - 1) < 0)
        return is_outage_errno(errno) ? SILENCE_UNKNOWN : 0;
    if (!lease_parse(text, &lease))
        return 0;
    if (lease.remaining_ms == 0)
        return SILENCE_UNKNOWN;
    /* A lease ends an eighth of the timeout before the session can. */
    const uint32_t full_ms = lease.timeout_ms - lease.timeout_ms / 8;
    return lease.remaining_ms < full_ms ? full_ms - lease.remaining_ms : 0;
}

static bool is_in_outage(const char *directory)
{
    const uint32_t silence_ms = outage_silence_ms(directory);
    if (silence_ms != SILENCE_UNKNOWN)
        return silence_ms >= OUTAGE_SILENCE_MS;
    /* A sync that times out would make config-render discard a result; see source.h. */
    if (session_is_disconnected(directory))
        return true;
    /* A process that has no lease although a leader answers is only fenced. */
    return is_outage_errno(mounted_sync(directory)) || outage_silence_ms(directory) != SILENCE_UNKNOWN;
}

static void *monitor_outages(void *directory)
{
    for (;; pause_ms(OUTAGE_POLL_MS))
        if (is_in_outage(directory))
            last_outage_ms = clock_boot_ms();
    return NULL;
}

void outage_monitor_start(const char *directory, const char *file)
{
    static bool is_started;
    pthread_t thread;
    if (is_started)
        return;
    is_started = true;
    if (!thread_start_unsignalled(&thread, monitor_outages, (void *)directory) || pthread_detach(thread) != 0)
        fail("warning: cannot start a thread, so a long outage can empty %s", file);
}

uint64_t outage_last_ms(void)
{
    return last_outage_ms;
}

uint64_t outage_return_deadline(uint64_t outage_ms, uint64_t missing_ms)
{
    /* A series of outages must not keep a dead service for ever. */
    return number_min(outage_ms, missing_ms) + REGISTER_AGAIN_MS;
}
