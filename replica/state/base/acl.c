#include "replica/state/base/acl.h"

#include <string.h>

#include "proto/base/errors.h"
#include "replica/state/base/address.h"
#include "replica/state/base/wire.h"

/* Removes `skip` bytes, an id and its NUL from the start of the list. Returns false if the id is incomplete. */
static bool take_id(struct bytes *list, size_t skip, struct bytes *id)
{
    const char *at = list->at;
    if (list->len <= skip)
        return false;
    const char *end = memchr(at + skip, 0, list->len - skip);
    if (end == NULL)
        return false;
    *id = (struct bytes){at + skip, (size_t)(end - at) - skip};
    *list = (struct bytes){end + 1, list->len - (size_t)(end + 1 - at)};
    return true;
}

bool ids_next(struct bytes *ids, struct bytes *id)
{
    return take_id(ids, 0, id);
}

bool ids_have(struct bytes ids, struct bytes id)
{
    struct bytes known;
    while (ids_next(&ids, &known))
        if (bytes_equal(known, id))
            return true;
    return false;
}

bool acl_next(struct bytes *acl, struct acl_item *item)
{
    const uint8_t *at = acl->at;
    if (!take_id(acl, 1, &item->id))
        return false;
    item->perms = *at;
    return true;
}

/* --- making lists --- */

/* Returns the colon that ends the scheme of an id, or NULL if the id has no scheme. */
static const char *find_colon(struct bytes id)
{
    const char *colon = id.len == 0 ? NULL : memchr(id.at, ':', id.len);
    return colon == id.at ? NULL : colon;
}

static bool has_byte(struct bytes bytes, char byte)
{
    return bytes.len > 0 && memchr(bytes.at, byte, bytes.len) != NULL;
}

static size_t append(uint8_t *to, struct bytes from)
{
    if (from.len > 0)
        memcpy(to, from.at, from.len);
    return from.len;
}

static bool add_id(uint8_t *list, size_t *len, size_t max, struct bytes scheme, struct bytes id)
{
    if (scheme.len == 0 || has_byte(scheme, ':') || has_byte(scheme, 0) || has_byte(id, 0))
        return false;
    if (scheme.len > max || id.len > max || *len + scheme.len + id.len + 2 > max)
        return false;
    *len += append(list + *len, scheme);
    list[(*len)++] = ':';
    *len += append(list + *len, id);
    list[(*len)++] = 0;
    return true;
}

bool ids_add(uint8_t ids[LIMIT_IDS_BYTES], size_t *len, struct bytes scheme, struct bytes id)
{
    return add_id(ids, len, LIMIT_IDS_BYTES, scheme, id);
}

bool acl_add(uint8_t acl[LIMIT_ACL_BYTES], size_t *len, unsigned perms, struct bytes scheme, struct bytes id)
{
    size_t after = *len + 1;
    if (perms > ACL_ALL || !add_id(acl, &after, LIMIT_ACL_BYTES, scheme, id))
        return false;
    acl[*len] = (uint8_t)perms;
    *len = after;
    return true;
}

int ids_check(struct bytes ids)
{
    struct bytes id;
    if (ids.len > LIMIT_IDS_BYTES)
        return ERR_TOO_BIG;
    while (ids.len > 0)
        if (!ids_next(&ids, &id) || find_colon(id) == NULL)
            return ERR_INVALID;
    return ERR_OK;
}

int acl_check(struct bytes acl)
{
    struct acl_item item;
    if (acl.len > LIMIT_ACL_BYTES)
        return ERR_TOO_BIG;
    while (acl.len > 0)
        if (!acl_next(&acl, &item) || item.perms > ACL_ALL || find_colon(item.id) == NULL)
            return ERR_INVALID;
    return ERR_OK;
}

/* --- authorization --- */

static const struct bytes everybody = {"world:anyone", sizeof "world:anyone" - 1};

bool id_matches(struct bytes id, struct bytes granted)
{
    static const char ip[] = "ip:";
    const size_t scheme = sizeof ip - 1;
    if (bytes_equal(granted, everybody) || bytes_equal(id, granted))
        return true;
    if (id.len < scheme || granted.len < scheme || memcmp(id.at, ip, scheme) != 0 ||
        memcmp(granted.at, ip, scheme) != 0)
        return false;
    return address_within((struct bytes){(const char *)id.at + scheme, id.len - scheme},
                          (struct bytes){(const char *)granted.at + scheme, granted.len - scheme});
}

unsigned acl_of_everybody(struct bytes acl)
{
    unsigned perms = 0;
    struct acl_item item;
    while (acl_next(&acl, &item))
        if (bytes_equal(item.id, everybody))
            perms |= item.perms;
    return perms;
}

size_t id_public_len(struct bytes id)
{
    static const char scheme[] = "digest:";
    const size_t user = sizeof scheme - 1;
    const char *colon = bytes_begin_with(id, scheme) ? memchr((const char *)id.at + user, ':', id.len - user) : NULL;
    return colon == NULL ? id.len : (size_t)(colon + 1 - (const char *)id.at);
}

struct bytes acl_mask(struct bytes acl, uint8_t room[LIMIT_ACL_BYTES])
{
    struct writer out = {room};
    for (struct acl_item item; acl_next(&acl, &item);) {
        const size_t len = id_public_len(item.id);
        put_u8(&out, (uint8_t)item.perms);
        put_bytes(&out, item.id.at, len);
        if (len < item.id.len)
            put_u8(&out, 'x');
        put_u8(&out, 0);
    }
    return (struct bytes){room, (size_t)(out.at - room)};
}
