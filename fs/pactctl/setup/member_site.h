/* member_site.h - finds out whether the member of pactd.conf runs on this host. A clone has the same files as its
 * original, but must neither remove nor move the original's member. */
#ifndef PACT_MEMBER_SITE_H
#define PACT_MEMBER_SITE_H

#include "fs/pactctl/setup/cluster.h"
#include "fs/pactctl/setup/data_dir.h"
#include "fs/pactctl/setup/host.h"

enum member_site {
    SITE_HERE,      /* This host's replica serves at the member's address. */
    SITE_ELSEWHERE, /* Another process answers at the member's address. */
    SITE_UNCLAIMED, /* Nobody answers there, and the address is not this host's. */
    SITE_ISOLATED,  /* This host's replica runs, and reaches no other member. */
    SITE_UNKNOWN,
};

/* host->tool must have its key. Each of at most two questions can take a few seconds. Prints nothing. */
enum member_site member_site_find(const struct host *host, const struct data_dir *data);
/* Asks the replica that runs on this host. */
enum replica_answer member_site_ask_own(const struct host *host);

/* What the other members say about this host's member. */
struct member_survey {
    bool has_answered[LIMIT_REPLICA_ID + 1]; /* by id */
    size_t answers;
    char copy[MEMBER_PLACE_BYTES]; /* the HOST:CLIENTPORT of another replica that runs as this member, or empty */
};

/* Asks the others in `members` at once. If they name another address, it asks there too. Prints nothing. */
void member_site_survey(const struct host *host, const struct data_dir *data, const struct membership *members,
                        uint32_t timeout_ms, struct member_survey *survey);

#endif
