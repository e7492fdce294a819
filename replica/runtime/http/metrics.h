/* metrics.h - prints the replica's metrics. */
#ifndef PACT_METRICS_H
#define PACT_METRICS_H

#include <stdio.h>

struct replica;

/*
 * Prints the metrics in Prometheus's text format 0.0.4. Those that ZooKeeper also has keep its names, and the rest
 * begin with pactfs_. Of the znodes, only their number and size are exposed.
 */
void metrics_print(const struct replica *replica, FILE *to);

#endif
