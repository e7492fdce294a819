/* The frame of an introduction: "PI", a random nonce, and the message under XChaCha20-Poly1305. The associated data is
 * the ids of sender and receiver, so that a frame cannot be reflected to its sender. */
#include "proto/net/introduction.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

#include "proto/base/little_endian.h"
#include "proto/net/mesh_internal.h"

enum {
    MAGIC_BYTES = 2,
    BODY_AT = MAGIC_BYTES + crypto_aead_xchacha20poly1305_ietf_NPUBBYTES,
    EXTRA_BYTES = BODY_AT + crypto_aead_xchacha20poly1305_ietf_ABYTES,
    KEY_BYTES = crypto_aead_xchacha20poly1305_ietf_KEYBYTES,
};

static const uint8_t magic[MAGIC_BYTES] = {'P', 'I'};

static void derive_key(const struct link_keys *between, uint8_t key[KEY_BYTES])
{
    static const uint8_t purpose[] = "pactfs introduction";
    crypto_generichash(key, KEY_BYTES, purpose, sizeof purpose, between->psk, sizeof between->psk);
}

/* Derives a key for each line of replica.key, since the peer may have only one of them. Returns their number. */
static size_t derive_keys(const struct mesh *mesh, uint32_t peer, uint8_t keys[2][KEY_BYTES])
{
    struct link_keys between, older;
    size_t count = 0;
    keys_between(&mesh->keys, mesh->id < peer ? mesh->id : peer, mesh->id < peer ? peer : mesh->id, &between);
    derive_key(&between, keys[count++]);
    if (keys_older(&between, &older))
        derive_key(&older, keys[count++]);
    sodium_memzero(&between, sizeof between);
    sodium_memzero(&older, sizeof older);
    return count;
}

void introduction_listen(struct mesh *mesh, introduction_heard *heard)
{
    mesh->introduced = heard;
}

static void send_to(const struct member *member, const void *message, size_t len)
{
    uint8_t frame[INTRODUCTION_MAX_BYTES + EXTRA_BYTES], keys[2][KEY_BYTES];
    const size_t count = derive_keys(member->mesh, member->id, keys);
    memcpy(frame, magic, MAGIC_BYTES);
    for (size_t i = 0; i < count; i++) {
        randombytes_buf(frame + MAGIC_BYTES, BODY_AT - MAGIC_BYTES);
        crypto_aead_xchacha20poly1305_ietf_encrypt(frame + BODY_AT, NULL, message, len, member->head,
                                                   sizeof member->head, NULL, frame + MAGIC_BYTES, keys[i]);
        socket_push(member->socket, member->head, sizeof member->head, frame, len + EXTRA_BYTES);
    }
    sodium_memzero(keys, sizeof keys);
}

void introduction_send(struct mesh *mesh, uint32_t peer, const void *message, size_t len)
{
    assert(len <= INTRODUCTION_MAX_BYTES);
    for (size_t i = 0; i < mesh->count; i++)
        if (mesh->members[i]->id == peer && socket_connected(mesh->members[i]->socket))
            send_to(mesh->members[i], message, len);
}

bool introduction_receive(struct mesh *mesh, uint32_t from, const uint8_t *frame, size_t len)
{
    if (len < EXTRA_BYTES || len > INTRODUCTION_MAX_BYTES + EXTRA_BYTES || memcmp(frame, magic, MAGIC_BYTES) != 0 ||
        from == mesh->id || mesh->introduced == NULL)
        return false;
    uint8_t message[INTRODUCTION_MAX_BYTES], keys[2][KEY_BYTES], head[MESH_HEAD_BYTES];
    const size_t count = derive_keys(mesh, from, keys);
    bool genuine = false;
    le_put(head, from, sizeof from);
    le_put(head + sizeof from, mesh->id, sizeof mesh->id);
    for (size_t i = 0; i < count && !genuine; i++)
        genuine = crypto_aead_xchacha20poly1305_ietf_decrypt(message, NULL, NULL, frame + BODY_AT, len - BODY_AT, head,
                                                             sizeof head, frame + MAGIC_BYTES, keys[i]) == 0;
    sodium_memzero(keys, sizeof keys);
    if (genuine)
        mesh->introduced(mesh->events.arg, from, message, len - EXTRA_BYTES);
    return genuine;
}
