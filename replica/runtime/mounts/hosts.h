/* hosts.h - keeps the state's hosts (replica/state/credential/credential.h) in step with the links that use their keys.
 */
#ifndef PACT_RUNTIME_HOSTS_H
#define PACT_RUNTIME_HOSTS_H

#include "replica/runtime/loop/runtime.h"

/* Proposes a CREDENTIAL_SEEN if the state has another host for the attachment's session, or another address or version
 * for that host. Call it when a session has attached, and again under each new leader. */
void hosts_report(struct replica *replica, const struct attachment *attachment);
/* Call it after a successful CREDENTIAL_ANNOUNCE. It asks the mounts of that host to come again with the new key. */
void hosts_announced(struct replica *replica, const struct entry *entry);
/* Records that a host reads without a session, so that `pactctl host prune` spares the host. */
void hosts_note_reader(struct replica *replica, struct attachment *attachment);

#endif
