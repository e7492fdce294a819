/* page.h - the replica's page for people, at / of its port for monitoring: whether all is well, the members, how much
 * there is to do and, if that is asked for, the locks. */
#ifndef PACT_PAGE_H
#define PACT_PAGE_H

#include <stdio.h>

#include "replica/runtime/runtime.h"

/* A sample holds the counters at one moment. */
struct page_sample {
    uint64_t at_ms; /* as clock_ms; 0: never */
    uint64_t applied, writes, writes_ns, syncs, syncs_ns;
};

/* The page keeps samples between requests to compute rates. */
struct page {
    bool locks; /* The page shows locks, with the names of files, hosts and commands. */
    struct page_sample before, last;
};

enum { PAGE_PACE_MS = 5000 }; /* Rates are averaged over at least this long. */

void page_print(struct page *page, const struct replica *replica, FILE *to);

extern const char page_style[], page_script[]; /* page_style.c */

#endif
