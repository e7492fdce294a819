/* expiry.h - a thread that invalidates the kernel's cached names.
 *
 * The notification for a name takes its directory's lock. A call that holds that lock may itself wait for the client
 * thread, so the client thread only queues the names, and waits for a limited time.
 *
 * While the thread is blocked in the kernel, the process cannot exit. If the process is killed then, /dev/fuse stays
 * open, and the call that holds the directory waits until another process serves the mount or the connection is
 * aborted. The functions are thread-safe. */
#ifndef PACT_EXPIRY_H
#define PACT_EXPIRY_H

#include "fs/mount/base/mount.h"

struct expiry;

/* Sends one notification, as fuse_lowlevel_notify_inval_entry does. */
typedef int expiry_sender(struct fuse_session *session, fuse_ino_t parent, const char *name, size_t len);

struct expiry *expiry_new(expiry_sender *send);
/* Starts the thread, once the mount has its session and its root. Returns false if the thread cannot start. */
bool expiry_start(struct expiry *expiry, struct mount *mount);
/* A thread that is blocked in the kernel is left behind. */
void expiry_free(struct expiry *expiry);

/* Queues a copy of a name in the directory with this znode id. Returns its ticket, which counts names from 1. */
uint64_t expiry_add(struct expiry *expiry, uint64_t parent, const char *name);
/* Returns a ticket up to which all names are sent, or 0. */
uint64_t expiry_sent(struct expiry *expiry);

#define EXPIRY_ANY_DIRECTORY UINT64_MAX

/* These two enclose a time in which the kernel may keep the lock of the directory with this znode id until the waiter
 * of expiry_wait goes on. Such times may overlap. */
void expiry_add_obstacle(struct expiry *expiry, uint64_t directory);
void expiry_remove_obstacle(struct expiry *expiry, uint64_t directory);

enum expiry_outcome { EXPIRY_SENT, EXPIRY_OBSTRUCTED, EXPIRY_TIMED_OUT };

/* Waits until the names up to the ticket are sent, or the thread meets an obstacle. It times out after `ms`
 * milliseconds, and at once if the thread has not been started. */
enum expiry_outcome expiry_wait(struct expiry *expiry, uint64_t ticket, uint64_t ms);

#endif
