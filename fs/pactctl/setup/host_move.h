/* host_move.h - gives members new addresses. Each member keeps its id, its data and its vote.
 *
 * Both commands change only this host's files, and restart its replica. The replica then asks the leader to record its
 * address. They return an exit code, and print a message first unless the code is EXIT_DONE. */
#ifndef PACT_HOST_MOVE_H
#define PACT_HOST_MOVE_H

#include "fs/pactctl/tool/pactctl.h"

/* Moves this host's member to the address HOST or HOST:PEERPORT:CLIENTPORT, and waits until the cluster has recorded
 * that. */
int host_move(struct tool *tool, char **words);
/* Replaces hosts by the words, each OLD=NEW. It does not wait, because the other members may not be renumbered yet. */
int host_renumber(struct tool *tool, char **words);

#endif
