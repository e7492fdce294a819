/* Both ends make a fresh nonce and a fresh X25519 key. The keys of the link follow from the psk, from both frames, and
 * from two exchanges: that of the two fresh keys, and that of the client's fresh key with the replicas' static key. */
#include "proto/net/link/old_handshake.h"

#include <sodium.h>
#include <string.h>

/* These are offsets in the body of HELLO and HELLO_ACK. */
enum { AT_NONCE = FRAME_HEADER_BYTES, AT_KEY = AT_NONCE + FRAME_NONCE_BYTES, AT_PROOF = AT_KEY + LINK_KEY_BYTES };
enum { AFTER_CHECKSUM = FRAME_AT_CHECKSUM + FRAME_CHECKSUM_BYTES };

static const char context[crypto_kdf_CONTEXTBYTES + 1] = "pactlink";
enum { DERIVE_HELLO = 1, DERIVE_PROOF, DERIVE_TO_REPLICA, DERIVE_TO_CLIENT };

/* The mac covers the HELLO up to the mac, with a checksum of zeros. */
static void hello_mac(const struct link_keys *keys, const uint8_t *hello, uint8_t to[FRAME_TAG_BYTES])
{
    uint8_t key[LINK_KEY_BYTES], copy[AT_PROOF];
    memcpy(copy, hello, sizeof copy);
    memset(copy + FRAME_AT_CHECKSUM, 0, FRAME_CHECKSUM_BYTES);
    crypto_kdf_derive_from_key(key, sizeof key, DERIVE_HELLO, context, keys->psk);
    crypto_generichash(to, FRAME_TAG_BYTES, copy, sizeof copy, key, sizeof key);
    sodium_memzero(key, sizeof key);
}

/* Writes the header, the nonce and the ephemeral key of a HELLO or HELLO_ACK. */
static void begin_frame(uint8_t *to, struct frame frame, uint8_t secret[LINK_KEY_BYTES])
{
    frame.version = PROTOCOL_OLD;
    frame_write(to, &frame);
    randombytes_buf(to + AT_NONCE, FRAME_NONCE_BYTES);
    randombytes_buf(secret, LINK_KEY_BYTES);
    crypto_scalarmult_base(to + AT_KEY, secret);
}

/* Derives the replica's proof and the keys of both directions. `secret` is this end's ephemeral key. Returns false if
 * a public key has low order. */
static bool derive_link(const struct link_keys *keys, enum link_side side, const uint8_t *secret, const uint8_t *hello,
                        const uint8_t *ack, uint8_t proof[FRAME_TAG_BYTES], struct seal_keys *to)
{
    const bool is_client = side == LINK_CLIENT;
    uint8_t ee[LINK_KEY_BYTES], es[LINK_KEY_BYTES] = {0}, master[LINK_KEY_BYTES];
    int failed = crypto_scalarmult(ee, secret, (is_client ? ack : hello) + AT_KEY);
    if (keys->present && is_client)
        failed |= crypto_scalarmult(es, secret, keys->public_key);
    else if (keys->present)
        failed |= crypto_scalarmult(es, keys->secret_key, hello + AT_KEY);

    crypto_generichash_state state;
    crypto_generichash_init(&state, keys->psk, LINK_KEY_BYTES, sizeof master);
    crypto_generichash_update(&state, ee, sizeof ee);
    crypto_generichash_update(&state, es, sizeof es);
    crypto_generichash_update(&state, hello, FRAME_OLD_HELLO_BYTES);
    crypto_generichash_update(&state, ack, FRAME_AT_CHECKSUM); /* The checksum and the proof are not there yet. */
    crypto_generichash_update(&state, ack + AFTER_CHECKSUM, AT_PROOF - AFTER_CHECKSUM);
    crypto_generichash_final(&state, master, sizeof master);

    crypto_kdf_derive_from_key(proof, FRAME_TAG_BYTES, DERIVE_PROOF, context, master);
    crypto_kdf_derive_from_key(is_client ? to->send : to->receive, LINK_KEY_BYTES, DERIVE_TO_REPLICA, context, master);
    crypto_kdf_derive_from_key(is_client ? to->receive : to->send, LINK_KEY_BYTES, DERIVE_TO_CLIENT, context, master);
    sodium_memzero(ee, sizeof ee);
    sodium_memzero(es, sizeof es);
    sodium_memzero(master, sizeof master);
    return failed == 0;
}

/* --- the client --- */

void old_handshake_begin(struct old_handshake *handshake, const struct link_keys *keys, bool is_fallback)
{
    const struct frame header = {
        .type = FRAME_HELLO, .link = keys->name, .sequence = is_fallback ? PROTOCOL_VERSION : 0, .rest = keys->present};
    begin_frame(handshake->hello, header, handshake->secret);
    hello_mac(keys, handshake->hello, handshake->hello + AT_PROOF);
    frame_put_checksum(handshake->hello, FRAME_OLD_HELLO_BYTES);
}

int old_handshake_finish(const struct old_handshake *handshake, const struct link_keys *keys,
                         const uint8_t ack[FRAME_ACK_BYTES], struct seal_keys *to)
{
    struct frame frame;
    uint8_t proof[FRAME_TAG_BYTES];
    if (!frame_read(ack, FRAME_ACK_BYTES, &frame) || !frame_acknowledges(ack, handshake->hello))
        return ERR_CORRUPT;
    *to = seal_keys_for(PROTOCOL_OLD, frame.link, keys->name, keys);
    if (!derive_link(keys, LINK_CLIENT, handshake->secret, handshake->hello, ack, proof, to))
        return ERR_CORRUPT;
    return sodium_memcmp(proof, ack + AT_PROOF, sizeof proof) == 0 ? ERR_OK : ERR_BAD_KEY;
}

/* --- the replica --- */

bool old_handshake_is_fallback(const struct frame *hello)
{
    return hello->version == PROTOCOL_OLD && hello->sequence == PROTOCOL_VERSION;
}

int old_handshake_read(const uint8_t hello[FRAME_OLD_HELLO_BYTES], uint64_t *name)
{
    struct frame frame;
    if (!frame_read(hello, FRAME_OLD_HELLO_BYTES, &frame) || !frame_has_checksum(hello, FRAME_OLD_HELLO_BYTES))
        return ERR_CORRUPT;
    *name = frame.link;
    return ERR_OK;
}

static bool is_genuine(const struct link_keys *keys, const uint8_t *hello)
{
    struct frame frame;
    uint8_t mac[FRAME_TAG_BYTES];
    hello_mac(keys, hello, mac);
    return frame_read(hello, FRAME_OLD_HELLO_BYTES, &frame) && (frame.rest != 0) == keys->present &&
           sodium_memcmp(mac, hello + AT_PROOF, sizeof mac) == 0;
}

static int write_ack(const uint8_t *hello, const struct link_keys *keys, uint8_t *ack, struct seal_keys *to)
{
    uint8_t secret[LINK_KEY_BYTES];
    uint64_t link;
    randombytes_buf(&link, sizeof link);
    *to = seal_keys_for(PROTOCOL_OLD, link, keys->name, keys);
    begin_frame(ack, (struct frame){.type = FRAME_HELLO_ACK, .link = link, .sequence = frame_hello_id(hello)}, secret);
    const bool is_derived = derive_link(keys, LINK_REPLICA, secret, hello, ack, ack + AT_PROOF, to);
    frame_put_checksum(ack, FRAME_ACK_BYTES);
    sodium_memzero(secret, sizeof secret);
    return is_derived ? ERR_OK : ERR_CORRUPT;
}

int old_handshake_answer(const uint8_t hello[FRAME_OLD_HELLO_BYTES], const struct link_keys *own, uint64_t name,
                         const uint8_t public_key[LINK_KEY_BYTES], uint8_t ack[FRAME_ACK_BYTES], struct seal_keys *to)
{
    struct link_keys keys = *own;
    const bool has_psk = !own->present || name == KEY_OF_MOUNT || keys_for_client(own, name, public_key, &keys);
    const int err = has_psk && is_genuine(&keys, hello) ? write_ack(hello, &keys, ack, to) : ERR_BAD_KEY;
    sodium_memzero(&keys, sizeof keys);
    return err;
}
