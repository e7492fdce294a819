/* static_keys.h - X25519 on static keys, whose results are the same in every handshake with the same key.
 *
 * When a replica dies, all its clients shake hands at once. If those handshakes take too long, the clients give up and
 * begin again, until sessions expire. So each thread remembers the last result of each function. It keeps only a hash
 * of the arguments. Never pass an ephemeral key, because its result must be erased.
 *
 * All keys have NOISE_KEY_BYTES. Call sodium_init first. */
#ifndef PACT_STATIC_KEYS_H
#define PACT_STATIC_KEYS_H

#include <stdbool.h>
#include <stdint.h>

void static_public_key(const uint8_t *secret, uint8_t *public_key);
/* Returns false if the public key has low order. The caller erases `shared`. */
bool static_shared_secret(const uint8_t *secret, const uint8_t *public_key, uint8_t *shared);

#endif
