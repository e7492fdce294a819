/* submit.h - a session's numbered requests, on their way to the leader's log: each number once and in order. */
#ifndef PACT_SUBMIT_H
#define PACT_SUBMIT_H

#include "replica/runtime/loop/runtime.h"

/* Submits a request of a local mount (`attachment` is set), a local ZooKeeper client (neither is set) or a follower
 * (`peer` is set). The leader proposes it if its number is the next; a follower forwards it. Without a leader it is
 * dropped, and the mount resends it once there is one. Returns ERR_OK, or ERR_BAD_FORMAT if the request is malformed or
 * reserved for replicas. */
int submit_request(struct replica *replica, const struct peer_forward *request, struct attachment *attachment,
                   uint32_t peer);

/* Submits OP_TAKE_SESSION for a client of this replica. A lost request is repeated after zk_resend. */
void submit_take_session(struct replica *replica, const struct request *request);

#endif
