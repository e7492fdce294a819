/* replica.h - a running replica. One event loop (libuv) logs, applies and streams the clients' requests. The write path
 * has no hand-off between threads. All requests that arrived during the last fdatasync are stamped, appended, synced
 * once, applied and sent to the mounts (group commit). Only snapshots are written in another thread. */
#ifndef PACT_REPLICA_H
#define PACT_REPLICA_H

#include "replica/runtime/loop/options.h"

struct replica;

/*
 * Opens the data directory, recovers the state, and binds the ports. A long load prints its progress to stderr. On
 * error, `text` has the reason. ERR_BUSY means that another process uses the directory.
 */
int replica_open(const struct replica_options *options, struct replica **replica, char *text, size_t text_len);
/* Serves until replica_stop, or until a fatal error such as a failed sync, which it logs and returns. It may return
 * without having served or called `ready`. ERR_NO_SPACE means that a new epoch could not be stored; the replica can be
 * opened again. */
int replica_run(struct replica *replica);
/* These are the parts of replica_run before and after its loop, for a caller that runs the loop itself, as the
 * simulator does. Both return the replica's fatal error, or ERR_OK. */
int replica_begin(struct replica *replica);
int replica_end(struct replica *replica);
void replica_stop(struct replica *replica); /* from any thread or a signal handler */
/* Logs the entry in which this process's replica hangs, if there is one. replica_stop does so too. A signal handler may
 * call it, also during replica_open. */
void replica_explain_hang(void);
void replica_free(struct replica *replica); /* after replica_run has returned */

#endif
