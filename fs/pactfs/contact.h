/* contact.h - a candidate's checks of the replicas, before the running worker is disturbed.
 *
 * That worker's link does not show that a new process finds the replicas' addresses, and is admitted. Both functions
 * return ERR_OK, or an error with a message in `text`. An embedded replica needs no check. */
#ifndef PACT_CONTACT_H
#define PACT_CONTACT_H

#include "fs/pactfs/options.h"

/* Contacts one of the servers that the next worker will use. */
int contact_replica(const struct options *options, char *text, size_t text_len);
/* Also asks one of the given servers for its cluster. Returns ERR_OTHER_CLUSTER if the handover names another. */
int contact_same_cluster(const struct options *options, char *text, size_t text_len);

#endif
