#include "replica/zk/identity.h"

#include <string.h>

#include "replica/zk/convert.h"

/* --- SHA-1 (FIPS 180-4): ZooKeeper's digests are made with it --- */

enum { BLOCK_BYTES = 64 };

static uint32_t rotate(uint32_t word, unsigned bits)
{
    return word << bits | word >> (32 - bits);
}

static uint32_t mix(unsigned round, uint32_t b, uint32_t c, uint32_t d)
{
    if (round < 20)
        return ((b & c) | (~b & d)) + 0x5a827999;
    if (round < 40)
        return (b ^ c ^ d) + 0x6ed9eba1;
    if (round < 60)
        return ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdc;
    return (b ^ c ^ d) + 0xca62c1d6;
}

static void hash_block(uint32_t state[5], const uint8_t *at)
{
    uint32_t w[80], s[5];
    for (unsigned i = 0; i < 16; i++)
        w[i] = (uint32_t)at[4 * i] << 24 | (uint32_t)at[4 * i + 1] << 16 | (uint32_t)at[4 * i + 2] << 8 | at[4 * i + 3];
    for (unsigned i = 16; i < 80; i++)
        w[i] = rotate(w[i - 3] ^ w[i - 8] ^ w[i - 14] ^ w[i - 16], 1);
    memcpy(s, state, sizeof s);
    for (unsigned i = 0; i < 80; i++) {
        const uint32_t next = rotate(s[0], 5) + mix(i, s[1], s[2], s[3]) + s[4] + w[i];
        memmove(s + 1, s, 4 * sizeof *s);
        s[2] = rotate(s[2], 30);
        s[0] = next;
    }
    for (unsigned i = 0; i < 5; i++)
        state[i] += s[i];
}

void sha1(const void *from, size_t len, uint8_t hash[SHA1_BYTES])
{
    uint32_t state[5] = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0};
    const uint8_t *at = from;
    uint8_t tail[2 * BLOCK_BYTES] = {0};
    const size_t rest = len % BLOCK_BYTES, tail_len = rest < BLOCK_BYTES - 8 ? BLOCK_BYTES : 2 * BLOCK_BYTES;
    for (size_t done = 0; done + BLOCK_BYTES <= len; done += BLOCK_BYTES)
        hash_block(state, at + done);
    if (rest > 0)
        memcpy(tail, at + len - rest, rest);
    tail[rest] = 0x80;
    for (unsigned i = 0; i < 8; i++)
        tail[tail_len - 1 - i] = (uint8_t)((uint64_t)len * 8 >> 8 * i);
    for (size_t done = 0; done < tail_len; done += BLOCK_BYTES)
        hash_block(state, tail + done);
    for (unsigned i = 0; i < SHA1_BYTES; i++)
        hash[i] = (uint8_t)(state[i / 4] >> (24 - 8 * (i % 4)));
}

/* --- digests --- */

static void write_base64(const uint8_t hash[SHA1_BYTES], char text[DIGEST_TEXT_BYTES])
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    uint8_t padded[SHA1_BYTES + 1] = {0};
    memcpy(padded, hash, SHA1_BYTES);
    for (unsigned i = 0; i < DIGEST_TEXT_BYTES - 1; i++) {
        const unsigned bit = 6 * i, byte = bit / 8;
        const unsigned pair = (unsigned)padded[byte] << 8 | (byte < SHA1_BYTES ? padded[byte + 1] : 0);
        text[i] = digits[pair >> (10 - bit % 8) & 63];
    }
    text[DIGEST_TEXT_BYTES - 2] = '=';
    text[DIGEST_TEXT_BYTES - 1] = '\0';
}

/* Credentials are USER:PASSWORD. Without a colon all is the user, and the password, too, as in ZooKeeper. */
static bool add_digest(struct jute_bytes credentials, const char *super, uint8_t ids[LIMIT_IDS_BYTES], size_t *len)
{
    if (credentials.len < 0)
        return false;
    const char *at = credentials.len > 0 ? credentials.at : "", *colon = memchr(at, ':', (size_t)credentials.len);
    const size_t user = colon ? (size_t)(colon - at) : (size_t)credentials.len;
    char id[LIMIT_IDS_BYTES];
    uint8_t hash[SHA1_BYTES];
    if (user + 1 + DIGEST_TEXT_BYTES > sizeof id)
        return false;
    sha1(at, (size_t)credentials.len, hash);
    memcpy(id, at, user);
    id[user] = ':';
    write_base64(hash, id + user + 1);
    if (super && strcmp(id, super) == 0 && !ids_add(ids, len, (struct bytes){"super", 5}, (struct bytes){"", 0}))
        return false;
    return ids_add(ids, len, (struct bytes){"digest", 6}, (struct bytes){id, strlen(id)});
}

bool identity_add(struct jute_bytes scheme, struct jute_bytes credentials, const char *super,
                  uint8_t ids[LIMIT_IDS_BYTES], size_t *len)
{
    return bytes_are(convert_jute(scheme), "ip") ||
           (bytes_are(convert_jute(scheme), "digest") && add_digest(credentials, super, ids, len));
}

bool identity_is_shown(struct bytes ids, struct jute_bytes scheme)
{
    if (!bytes_are(convert_jute(scheme), "x509"))
        return false;
    for (struct bytes id; ids_next(&ids, &id);)
        if (bytes_begin_with(id, "x509:"))
            return true;
    return false;
}

bool identity_has(struct bytes ids, struct bytes wanted)
{
    for (struct bytes id; ids_next(&wanted, &id);)
        if (!ids_have(ids, id))
            return false;
    return true;
}
