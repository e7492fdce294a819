/* page_locks.h - the table of lock holders and waiters on the status page. */
#ifndef PACT_PAGE_LOCKS_H
#define PACT_PAGE_LOCKS_H

#include <stdio.h>

#include "replica/state/state.h"

/* These limit the locks that one page shows and examines, so that it delays the loop by only a millisecond or two. */
enum { PAGE_LOCKS = 100, PAGE_LOCKS_OF_ONE = 10, PAGE_LOCK_LOOKS = 10000 };

/* Prints the section on locks. Locks with waiters come first; those not shown are counted. The first numbered entry of
 * each directory follows. now_ns counts from 1970. */
void page_print_locks(const struct state *state, int64_t now_ns, FILE *to);

#endif
