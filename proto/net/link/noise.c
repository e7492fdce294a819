/* The functions have the names of the specification, and the headings have the numbers of its sections. */
#include "proto/net/link/noise.h"

#include <sodium.h>
#include <string.h>

#include "proto/base/little_endian.h"
#include "proto/net/link/static_keys.h"

enum { DHLEN = NOISE_KEY_BYTES, HASHLEN = NOISE_HASH_BYTES, BLOCKLEN = 128 };

static const char protocol_name[] = "Noise_IKpsk2_25519_ChaChaPoly_BLAKE2b";
_Static_assert(sizeof protocol_name - 1 <= HASHLEN, "a longer name would have to be hashed");

/* --- 4.3: the hash functions --- */

/* Computes HASH(first || second). `to` may be one of the inputs. */
static void hash(uint8_t to[HASHLEN], const uint8_t *first, size_t first_len, const uint8_t *second, size_t second_len)
{
    crypto_generichash_blake2b_state state;
    crypto_generichash_blake2b_init(&state, NULL, 0, HASHLEN);
    crypto_generichash_blake2b_update(&state, first, first_len);
    crypto_generichash_blake2b_update(&state, second, second_len);
    crypto_generichash_blake2b_final(&state, to, HASHLEN);
    sodium_memzero(&state, sizeof state);
}

/* Noise asks for the HMAC of RFC 2104, and not for the keyed mode of BLAKE2b. */
static void hmac_hash(uint8_t to[HASHLEN], const uint8_t key[HASHLEN], const uint8_t *data, size_t len)
{
    enum { IPAD = 0x36, OPAD = 0x5c };
    uint8_t padded[BLOCKLEN] = {0};
    memcpy(padded, key, HASHLEN);
    for (size_t i = 0; i < BLOCKLEN; i++)
        padded[i] ^= IPAD;
    hash(to, padded, BLOCKLEN, data, len);
    for (size_t i = 0; i < BLOCKLEN; i++)
        padded[i] ^= IPAD ^ OPAD;
    hash(to, padded, BLOCKLEN, to, HASHLEN);
    sodium_memzero(padded, sizeof padded);
}

static void hkdf(const uint8_t chaining_key[HASHLEN], const uint8_t *input_key_material, size_t len,
                 uint8_t outputs[][HASHLEN], uint8_t num_outputs)
{
    uint8_t temp_key[HASHLEN], previous[HASHLEN + 1];
    hmac_hash(temp_key, chaining_key, input_key_material, len);
    hmac_hash(outputs[0], temp_key, &(const uint8_t){1}, 1);
    for (uint8_t i = 1; i < num_outputs; i++) {
        memcpy(previous, outputs[i - 1], HASHLEN);
        previous[HASHLEN] = (uint8_t)(i + 1);
        hmac_hash(outputs[i], temp_key, previous, sizeof previous);
    }
    sodium_memzero(temp_key, sizeof temp_key);
    sodium_memzero(previous, sizeof previous);
}

/* --- 5.1 and 5.2: the cipher state and the symmetric state --- */

static void initialize_key(struct noise *noise, const uint8_t *key)
{
    memcpy(noise->k, key, sizeof noise->k);
    noise->n = 0;
}

static void mix_key(struct noise *noise, const uint8_t input_key_material[DHLEN])
{
    uint8_t outputs[2][HASHLEN];
    hkdf(noise->ck, input_key_material, DHLEN, outputs, 2);
    memcpy(noise->ck, outputs[0], HASHLEN);
    initialize_key(noise, outputs[1]);
    sodium_memzero(outputs, sizeof outputs);
}

static void mix_hash(struct noise *noise, const uint8_t *data, size_t len)
{
    hash(noise->h, noise->h, HASHLEN, data, len);
}

static void mix_key_and_hash(struct noise *noise, const uint8_t input_key_material[NOISE_KEY_BYTES])
{
    uint8_t outputs[3][HASHLEN];
    hkdf(noise->ck, input_key_material, NOISE_KEY_BYTES, outputs, 3);
    memcpy(noise->ck, outputs[0], HASHLEN);
    mix_hash(noise, outputs[1], HASHLEN);
    initialize_key(noise, outputs[2]);
    sodium_memzero(outputs, sizeof outputs);
}

/* In this pattern, `k` is never empty when something is encrypted. `len` is the length of the plaintext. */
static void encrypt_and_hash(struct noise *noise, const uint8_t *plaintext, size_t len, uint8_t *ciphertext)
{
    uint8_t nonce[crypto_aead_chacha20poly1305_ietf_NPUBBYTES] = {0};
    le_put(nonce + 4, noise->n++, sizeof noise->n);
    crypto_aead_chacha20poly1305_ietf_encrypt(ciphertext, NULL, plaintext, len, noise->h, HASHLEN, NULL, nonce,
                                              noise->k);
    mix_hash(noise, ciphertext, len + NOISE_TAG_BYTES);
}

static bool decrypt_and_hash(struct noise *noise, const uint8_t *ciphertext, size_t len, uint8_t *plaintext)
{
    uint8_t nonce[crypto_aead_chacha20poly1305_ietf_NPUBBYTES] = {0};
    le_put(nonce + 4, noise->n++, sizeof noise->n);
    if (crypto_aead_chacha20poly1305_ietf_decrypt(plaintext, NULL, NULL, ciphertext, len + NOISE_TAG_BYTES, noise->h,
                                                  HASHLEN, nonce, noise->k) != 0)
        return false;
    mix_hash(noise, ciphertext, len + NOISE_TAG_BYTES);
    return true;
}

void noise_split(const struct noise *noise, uint8_t *to_responder, uint8_t *to_initiator)
{
    uint8_t outputs[2][HASHLEN];
    hkdf(noise->ck, (const uint8_t *)"", 0, outputs, 2);
    memcpy(to_responder, outputs[0], NOISE_KEY_BYTES);
    memcpy(to_initiator, outputs[1], NOISE_KEY_BYTES);
    sodium_memzero(outputs, sizeof outputs);
}

/* --- 5.3 and 9.2: the tokens --- */

static void write_e(struct noise *noise, uint8_t message[DHLEN])
{
    randombytes_buf(noise->e, DHLEN);
    crypto_scalarmult_curve25519_base(message, noise->e);
    mix_hash(noise, message, DHLEN);
    mix_key(noise, message);
}

static void read_e(struct noise *noise, const uint8_t message[DHLEN])
{
    memcpy(noise->re, message, DHLEN);
    mix_hash(noise, noise->re, DHLEN);
    mix_key(noise, noise->re);
}

static void write_s(struct noise *noise, uint8_t message[DHLEN + NOISE_TAG_BYTES])
{
    uint8_t public_key[DHLEN];
    static_public_key(noise->s, public_key);
    encrypt_and_hash(noise, public_key, DHLEN, message);
}

/* Computes MixKey(DH(secret, public_key)), for the tokens ee, es and se. */
static bool mix_dh(struct noise *noise, const uint8_t secret[DHLEN], const uint8_t public_key[DHLEN])
{
    uint8_t shared[DHLEN];
    if (crypto_scalarmult_curve25519(shared, secret, public_key) != 0)
        return false;
    mix_key(noise, shared);
    sodium_memzero(shared, sizeof shared);
    return true;
}

static bool mix_ss(struct noise *noise)
{
    uint8_t shared[DHLEN];
    if (!static_shared_secret(noise->s, noise->rs, shared))
        return false;
    mix_key(noise, shared);
    sodium_memzero(shared, sizeof shared);
    return true;
}

/* --- 9.4: the pattern IKpsk2 --- */

enum { AT_STATIC = DHLEN, AT_FIRST_PAYLOAD = AT_STATIC + DHLEN + NOISE_TAG_BYTES, AT_SECOND_PAYLOAD = DHLEN };

/* <- s */
void noise_initialize(struct noise *noise, const void *prologue, size_t prologue_len, const uint8_t *s,
                      const uint8_t *responder)
{
    *noise = (struct noise){0};
    memcpy(noise->h, protocol_name, sizeof protocol_name - 1);
    memcpy(noise->ck, noise->h, HASHLEN);
    mix_hash(noise, prologue, prologue_len);
    memcpy(noise->s, s, DHLEN);
    memcpy(noise->rs, responder, DHLEN); /* The responder replaces this key when it reads the token s. */
    mix_hash(noise, responder, DHLEN);
}

/* -> e, es, s, ss */
bool noise_write_first(struct noise *noise, const uint8_t *payload, size_t len, uint8_t *message)
{
    write_e(noise, message);
    if (!mix_dh(noise, noise->e, noise->rs))
        return false;
    write_s(noise, message + AT_STATIC);
    if (!mix_ss(noise))
        return false;
    encrypt_and_hash(noise, payload, len, message + AT_FIRST_PAYLOAD);
    return true;
}

bool noise_read_first(struct noise *noise, const uint8_t *message, size_t len, uint8_t *payload)
{
    read_e(noise, message);
    if (!mix_dh(noise, noise->s, noise->re))
        return false;
    if (!decrypt_and_hash(noise, message + AT_STATIC, DHLEN, noise->rs))
        return false;
    if (!mix_ss(noise))
        return false;
    return decrypt_and_hash(noise, message + AT_FIRST_PAYLOAD, len, payload);
}

/* <- e, ee, se, psk */
bool noise_write_second(struct noise *noise, const uint8_t *psk, const uint8_t *payload, size_t len, uint8_t *message)
{
    write_e(noise, message);
    if (!mix_dh(noise, noise->e, noise->re) || !mix_dh(noise, noise->e, noise->rs))
        return false;
    mix_key_and_hash(noise, psk);
    encrypt_and_hash(noise, payload, len, message + AT_SECOND_PAYLOAD);
    return true;
}

bool noise_read_second(struct noise *noise, const uint8_t *psk, const uint8_t *message, size_t len, uint8_t *payload)
{
    read_e(noise, message);
    if (!mix_dh(noise, noise->e, noise->re) || !mix_dh(noise, noise->s, noise->re))
        return false;
    mix_key_and_hash(noise, psk);
    return decrypt_and_hash(noise, message + AT_SECOND_PAYLOAD, len, payload);
}
