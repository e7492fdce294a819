/* metrics.h - prints the replica's metrics. */
#ifndef PACT_METRICS_H
#define PACT_METRICS_H

#include <stdio.h>

#include "proto/request.h"

struct replica;

enum { CLUSTER_TEXT_BYTES = 2 * CLUSTER_ID_BYTES + 1 };

/* Writes the cluster's id as `pactctl status` prints it, or "" if the replica has no cluster yet. Returns `to`. */
const char *metrics_cluster_text(const struct replica *replica, char to[CLUSTER_TEXT_BYTES]);

/*
 * Prints the metrics in Prometheus's text format 0.0.4. Those that ZooKeeper also has keep its names, and the rest
 * begin with pactfs_. Of the znodes, only their number and size are exposed.
 */
void metrics_print(const struct replica *replica, FILE *to);

#endif
