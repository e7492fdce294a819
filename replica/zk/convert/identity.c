#include "replica/zk/convert/identity.h"

#include <openssl/evp.h>
#include <openssl/sha.h>
#include <string.h>

#include "replica/zk/convert/convert.h"

/* Credentials are USER:PASSWORD. As in ZooKeeper, a text without a colon serves as both user and password. */
static bool add_digest(struct jute_bytes credentials, const char *super, uint8_t ids[LIMIT_IDS_BYTES], size_t *len)
{
    if (credentials.len < 0)
        return false;
    const char *at = credentials.len > 0 ? credentials.at : "", *colon = memchr(at, ':', (size_t)credentials.len);
    const size_t user = colon ? (size_t)(colon - at) : (size_t)credentials.len;
    char id[LIMIT_IDS_BYTES];
    uint8_t hash[SHA_DIGEST_LENGTH];
    if (user + 1 + DIGEST_TEXT_BYTES > sizeof id || !SHA1((const uint8_t *)at, (size_t)credentials.len, hash))
        return false;
    memcpy(id, at, user);
    id[user] = ':';
    EVP_EncodeBlock((uint8_t *)id + user + 1, hash, sizeof hash);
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
