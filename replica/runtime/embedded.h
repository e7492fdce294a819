/*
 * embedded.h - a replica in a thread of the calling process. This is the default on a single machine.
 *
 * The replica serves its own process over inproc, and other processes over TCP on a loopback port, with a key that it
 * creates. DIR/address has HOST:PORT and DIR/mount.key has the key, so that `pactctl -s embedded:DIR` and further
 * mounts find the replica. The first start takes any free port. Later starts reuse that port if it is free, so that
 * other mounts can reconnect.
 */
#ifndef PACT_EMBEDDED_H
#define PACT_EMBEDDED_H

#include "replica/runtime/loop/options.h"

struct embedded;

struct embedded_options {
    const char *zookeeper; /* HOST:PORT for ZooKeeper's clients; NULL: none */
    struct replica_history history;
};

/* Starts a replica with its data in DIR/data, and returns once it serves. If DIR itself holds a replica's data, it
 * fails with ERR_EXISTS and creates nothing. `address` and `keys` receive what client_open needs. `failed` is called in
 * the replica's thread if the replica cannot go on. */
int embedded_start(const char *directory, const struct embedded_options *options, void (*failed)(void *arg, int code),
                   void *arg, struct embedded **embedded, char *address, size_t address_len, struct link_keys *keys,
                   char *text, size_t text_len);
void embedded_stop(struct embedded *embedded);

#endif
