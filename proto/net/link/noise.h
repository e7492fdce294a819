/* noise.h - the handshake Noise_IKpsk2_25519_ChaChaPoly_BLAKE2b of the Noise Protocol Framework, revision 34.
 *
 *     <- s
 *     ...
 *     -> e, es, s, ss
 *     <- e, ee, se, psk
 *
 * The initiator calls noise_initialize, noise_write_first, noise_read_second and noise_split. The responder calls
 * noise_initialize, noise_read_first, noise_write_second and noise_split. Call sodium_init first.
 *
 * All keys have NOISE_KEY_BYTES. A function returns false if a tag is wrong, or if a public key has low order. The
 * state is then of no further use. The caller erases the state in any case. */
#ifndef PACT_NOISE_H
#define PACT_NOISE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    NOISE_KEY_BYTES = 32,
    NOISE_HASH_BYTES = 64,
    NOISE_TAG_BYTES = 16,
    /* Each message is so much longer than its payload. */
    NOISE_FIRST_BYTES = 2 * NOISE_KEY_BYTES + 2 * NOISE_TAG_BYTES,
    NOISE_SECOND_BYTES = NOISE_KEY_BYTES + NOISE_TAG_BYTES,
};

/* The fields have the names of the specification. Of the key pairs `s` and `e`, only the secret halves are kept. */
struct noise {
    uint8_t k[NOISE_KEY_BYTES];
    uint64_t n;
    uint8_t ck[NOISE_HASH_BYTES], h[NOISE_HASH_BYTES];
    uint8_t s[NOISE_KEY_BYTES], e[NOISE_KEY_BYTES], rs[NOISE_KEY_BYTES], re[NOISE_KEY_BYTES];
};

/* `s` is this end's static secret. `responder` is the responder's static public key, at both ends. */
void noise_initialize(struct noise *noise, const void *prologue, size_t prologue_len, const uint8_t *s,
                      const uint8_t *responder);

/* `len` is always the length of the payload. After noise_read_first, `rs` is the initiator's static public key, by
 * which the responder chooses the psk. Anybody can replay a first message. */
bool noise_write_first(struct noise *noise, const uint8_t *payload, size_t len, uint8_t *message);
bool noise_read_first(struct noise *noise, const uint8_t *message, size_t len, uint8_t *payload);
bool noise_write_second(struct noise *noise, const uint8_t *psk, const uint8_t *payload, size_t len, uint8_t *message);
bool noise_read_second(struct noise *noise, const uint8_t *psk, const uint8_t *message, size_t len, uint8_t *payload);

/* Gives the keys of the two directions. */
void noise_split(const struct noise *noise, uint8_t *to_responder, uint8_t *to_initiator);

#endif
