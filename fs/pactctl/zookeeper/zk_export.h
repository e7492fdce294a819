/* zk_export.h - writes a state as a snapshot of ZooKeeper, with its sessions and ZooKeeper's digest. */
#ifndef PACT_ZK_EXPORT_H
#define PACT_ZK_EXPORT_H

#include <stdio.h>

#include "replica/state/state.h"

/* The caller checks the stream for errors. */
void zk_export(const struct state *state, FILE *to);

#endif
