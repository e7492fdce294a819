#include "proto/net/link/static_keys.h"

#include <sodium.h>
#include <string.h>

#include "proto/net/link/noise.h"

struct product {
    uint8_t arguments[crypto_generichash_BYTES]; /* No hash is all zeros, so a new thread has no result. */
    uint8_t result[NOISE_KEY_BYTES];
};

static bool multiply(struct product *last, const uint8_t *secret, const uint8_t *point, uint8_t *result)
{
    uint8_t arguments[sizeof last->arguments];
    crypto_generichash(arguments, sizeof arguments, point, NOISE_KEY_BYTES, secret, NOISE_KEY_BYTES);
    if (sodium_memcmp(arguments, last->arguments, sizeof arguments) == 0) {
        memcpy(result, last->result, NOISE_KEY_BYTES);
        return true;
    }
    if (crypto_scalarmult_curve25519(result, secret, point) != 0)
        return false;
    memcpy(last->arguments, arguments, sizeof arguments);
    memcpy(last->result, result, NOISE_KEY_BYTES);
    return true;
}

void static_public_key(const uint8_t *secret, uint8_t *public_key)
{
    static const uint8_t base_point[NOISE_KEY_BYTES] = {9}; /* RFC 7748 defines it. Its order is not low. */
    static _Thread_local struct product last;
    (void)multiply(&last, secret, base_point, public_key);
}

bool static_shared_secret(const uint8_t *secret, const uint8_t *public_key, uint8_t *shared)
{
    static _Thread_local struct product last;
    return multiply(&last, secret, public_key, shared);
}
