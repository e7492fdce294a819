/* protocol.h - the versions of the link's protocol, and which of them this process allows. The versions differ only in
 * the handshake. */
#ifndef PACT_PROTOCOL_H
#define PACT_PROTOCOL_H

enum {
    PROTOCOL_OLD = 2,     /* old_handshake.h */
    PROTOCOL_VERSION = 3, /* handshake.h */
};
#define PROTOCOL_FIRST_RELEASE "1.8.0" /* Earlier releases know only PROTOCOL_OLD. */

/* Returns the lowest version that new links offer and accept. The default is PROTOCOL_OLD. */
unsigned protocol_min(void);
/* Call this before the process has a second thread. */
void protocol_set_min(unsigned version);
/* Does the same for the value of PACTFS_MIN_PROTOCOL, which may be NULL or empty. Returns NULL, or a static error
 * message. */
const char *protocol_parse_min(const char *text);

#endif
