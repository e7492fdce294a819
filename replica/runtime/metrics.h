/* metrics.h - the replica's figures for monitoring, as text. */
#ifndef PACT_METRICS_H
#define PACT_METRICS_H

#include <stdio.h>

struct replica;

/* Prints the figures in Prometheus's text format 0.0.4. Those that ZooKeeper also has keep its names; the rest begin
 * with pactfs_. Only the number and size of the znodes are exposed. */
void metrics_print(const struct replica *replica, FILE *to);

#endif
