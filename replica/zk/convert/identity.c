#include "replica/zk/convert/identity.h"

#include <openssl/evp.h>
#include <openssl/sha.h>
#include <string.h>

#include "replica/zk/convert/convert.h"
#include "replica/zk/convert/convert_acl.h"

static bool hash_credentials(struct bytes credentials, char to[DIGEST_TEXT_BYTES])
{
    uint8_t hash[SHA_DIGEST_LENGTH];
    if (!SHA1(credentials.at, credentials.len, hash))
        return false;
    EVP_EncodeBlock((uint8_t *)to, hash, sizeof hash);
    return true;
}

bool identity_is_listed(const char *lines, const char *name)
{
    for (size_t len; lines && *lines; lines += len + (lines[len] == '\n')) {
        len = strcspn(lines, "\n");
        if (len > 0 && bytes_are((struct bytes){lines, len}, name))
            return true;
    }
    return false;
}

/* Credentials are USER:PASSWORD. As in ZooKeeper, a text without a colon serves as both user and password. */
static bool add_digest(struct jute_bytes credentials, const char *supers, uint8_t ids[LIMIT_IDS_BYTES], size_t *len)
{
    if (credentials.len < 0)
        return false;
    const char *at = credentials.len > 0 ? credentials.at : "", *colon = memchr(at, ':', (size_t)credentials.len);
    const size_t user = colon ? (size_t)(colon - at) : (size_t)credentials.len;
    char id[LIMIT_IDS_BYTES];
    if (user + 1 + DIGEST_TEXT_BYTES > sizeof id ||
        !hash_credentials((struct bytes){at, (size_t)credentials.len}, id + user + 1))
        return false;
    memcpy(id, at, user);
    id[user] = ':';
    if (identity_is_listed(supers, id) && !ids_add(ids, len, (struct bytes){"super", 5}, (struct bytes){"", 0}))
        return false;
    return ids_add(ids, len, (struct bytes){"digest", 6}, (struct bytes){id, strlen(id)});
}

bool identity_add(struct jute_bytes scheme, struct jute_bytes credentials, const char *supers,
                  uint8_t ids[LIMIT_IDS_BYTES], size_t *len)
{
    return bytes_are(convert_jute(scheme), "ip") ||
           (bytes_are(convert_jute(scheme), "digest") && add_digest(credentials, supers, ids, len));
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

/* Returns the user of USER:HASH. If the credentials had no colon, the user would be the password, and is left out. */
static struct bytes public_user(struct bytes digest)
{
    const struct zk_id parts = convert_id(digest);
    const struct bytes user = convert_jute(parts.scheme);
    char hash[DIGEST_TEXT_BYTES];
    return hash_credentials(user, hash) && !bytes_are(convert_jute(parts.id), hash) ? user : bytes_of_text("");
}

struct bytes identity_without_secrets(struct bytes ids, uint8_t room[LIMIT_IDS_BYTES])
{
    size_t len = 0;
    for (struct bytes id; ids_next(&ids, &id);) {
        const struct zk_id who = convert_id(id);
        const struct bytes scheme = convert_jute(who.scheme), rest = convert_jute(who.id);
        ids_add(room, &len, scheme, bytes_are(scheme, "digest") ? public_user(rest) : rest);
    }
    return (struct bytes){room, len};
}
