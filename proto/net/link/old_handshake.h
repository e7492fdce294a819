/* old_handshake.h - the handshake of protocol version 2, which is the only one of release 1.7.0 and earlier ones. It is
 * our own design, and "Protocol version 2" in proto/README.md specifies it. The functions work like those of
 * handshake.h. */
#ifndef PACT_OLD_HANDSHAKE_H
#define PACT_OLD_HANDSHAKE_H

#include "proto/net/link/seal.h"

/* The client's side of a handshake. */
struct old_handshake {
    uint8_t secret[LINK_KEY_BYTES]; /* It is ephemeral. */
    uint8_t hello[FRAME_OLD_HELLO_BYTES];
};

/* With `is_fallback`, the HELLO says under its mac that the client also offers version 3. */
void old_handshake_begin(struct old_handshake *handshake, const struct link_keys *keys, bool is_fallback);
int old_handshake_finish(const struct old_handshake *handshake, const struct link_keys *keys,
                         const uint8_t ack[FRAME_ACK_BYTES], struct seal_keys *to);

/* A replica that knows version 3 drops such a HELLO, so that nobody can make two new programs use version 2. */
bool old_handshake_is_fallback(const struct frame *hello);
/* Returns ERR_OK, or ERR_CORRUPT if the frame is damaged. */
int old_handshake_read(const uint8_t hello[FRAME_OLD_HELLO_BYTES], uint64_t *name);
/* Returns ERR_OK, ERR_BAD_KEY, or ERR_CORRUPT if the client's ephemeral key has low order. */
int old_handshake_answer(const uint8_t hello[FRAME_OLD_HELLO_BYTES], const struct link_keys *own, uint64_t name,
                         const uint8_t public_key[LINK_KEY_BYTES], uint8_t ack[FRAME_ACK_BYTES], struct seal_keys *to);

#endif
