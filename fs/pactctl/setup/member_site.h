/* member_site.h - finds out whether the member of pactd.conf runs on this host. A clone has the same files as its
 * original, but must neither remove nor move the original's member. */
#ifndef PACT_MEMBER_SITE_H
#define PACT_MEMBER_SITE_H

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

#endif
