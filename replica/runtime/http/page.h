/*
 * page.h - the status page at / of the HTTP port. It shows the ensemble's health, its members, its load and, if
 * enabled, the locks.
 */
#ifndef PACT_PAGE_H
#define PACT_PAGE_H

#include <stdio.h>

#include "replica/runtime/loop/runtime.h"

/* A sample holds the counters at one moment. */
struct page_sample {
    uint64_t at_ms; /* on clock_ms; 0: never */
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
