/* drafts.h - the part of the workload that sends requests in parts, and the checks of drafts.
 *
 * In the runs with cluster.has_drafts, mounts replace two files in the root by content that takes several parts. They
 * also split some of their small requests, which tries drafts at little cost. */
#ifndef PACT_SIM_DRAFTS_H
#define PACT_SIM_DRAFTS_H

#include "tests/sim/check.h"

enum { SIM_PART_BYTES = 8 * KIB }; /* The product's parts are cut to this size, which fits into a simulated segment. */

struct mount;

struct drafts *drafts_new(void);
void drafts_free(struct drafts *drafts);

/* Now and then replaces one of the two files. */
void drafts_turn(struct mount *mount);
/* Decides whether the mount's next request is split. Returns the bytes that identify the request in the log, which are
 * borrowed from cluster.encoded. The decision holds until drafts_submitted. */
struct bytes drafts_prepare(struct mount *mount, enum op_type type, const struct request *request);
void drafts_submitted(void);

/* Checks a session's entry that the reference has applied. `encoded` holds the entry's request, and is replaced by what
 * drafts_prepare returned for the whole request. Returns false for a part. */
bool drafts_recognize(struct cluster *cluster, const struct entry *entry, struct buffer *encoded);
/* Notes an entry that leaves its session's draft as it is. */
void drafts_overtaken(struct cluster *cluster, const struct entry *entry);
/* Checks the reference after each entry. */
void drafts_applied(struct cluster *cluster, const struct changes *changes);

#endif
