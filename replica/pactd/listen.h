/*
 * listen.h - chooses where this replica listens. That is its address in the list of members, unless others cannot reach
 * it there.
 */
#ifndef PACT_LISTEN_H
#define PACT_LISTEN_H

#include "replica/pactd/options.h"

/* Sets the listening addresses to `host` with this replica's ports from the list of members. */
void listen_at(struct options *options, const char *host);
/*
 * Adjusts the addresses by the rules in listen.c, unless --listen was given. `note` gets a line for the log, which is
 * empty if the replica listens as listed.
 */
void listen_choose(struct options *options, char *note, size_t note_len);
/* Logs a warning for each port that has this host's name, but that no other host can reach. */
void listen_warn_of_local_ports(const struct options *options);

#endif
