/* mailbox.h - the NN_PULL socket on which a replica receives from all its peers. nanomsg accepts the connections and
 * reads them; connection_limit.h bounds how many there are. One thread. */
#ifndef PACT_MAILBOX_H
#define PACT_MAILBOX_H

#include "proto/net/address.h"

enum {
    MAILBOX_MESSAGE_BYTES = LIMIT_FRAME_BYTES + 32, /* A longer message ends its connection. */
    /* nanomsg leaks some broken connections. If it counts more than this many in all, every connection is closed. */
    MAILBOX_REMEMBERED_MAX = 4 * LIMIT_PEER_CONNECTIONS,
};

struct mailbox;

/* Listens at HOST:PORT, and at each address that this host has if the name has several. Port 0 takes a free port.
 * On error the text says why. On success the text is untouched, or warns that /proc is missing. */
int mailbox_open(const char *address, struct mailbox **to, char *text, size_t text_len);
void mailbox_close(struct mailbox *mailbox);
int mailbox_fd(const struct mailbox *mailbox); /* It is readable while messages wait. Never read it. */

/* Returns false if no message waits. The message is valid until the next call. */
bool mailbox_next(struct mailbox *mailbox, const uint8_t **message, size_t *len);
/* Bounds the connections. Call it every few ms. Returns true if work is left for a call in the next ms. */
bool mailbox_tend(struct mailbox *mailbox);

#endif
