/* lease_text.h - the attribute by which a mount tells a process how long its locks and nodes are certain. Pure. */
#ifndef PACT_LEASE_TEXT_H
#define PACT_LEASE_TEXT_H

#include "proto/message.h"

#define LEASE_XATTR "user.pact.lease"
enum { LEASE_TEXT_BYTES = 96 };

struct lease {
    uint32_t remaining_ms; /* 0 if the process is fenced, or the session is lost or in doubt. */
    uint32_t timeout_ms;   /* The timeout of the session. */
    uint8_t cluster[CLUSTER_ID_BYTES];
};

size_t lease_format(const struct lease *lease, char text[LEASE_TEXT_BYTES]); /* Returns the length. */
bool lease_parse(const char *text, struct lease *lease);

#endif
