/* page_hosts.h - the status page's table of the hosts that have a key of their own. */
#ifndef PACT_PAGE_HOSTS_H
#define PACT_PAGE_HOSTS_H

#include <stdio.h>

#include "proto/message.h"
#include "replica/state/state.h"

enum { PAGE_HOSTS = 100 }; /* The table shows so many hosts, and counts the rest. */

/* Prints nothing if there are no such hosts. Without `with_names` it prints only their number. `now_ns` is the date. */
void page_print_hosts(const struct state *state, const struct message_status *status, bool with_names, int64_t now_ns,
                      FILE *to);

#endif
