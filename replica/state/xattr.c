/* xattr.c - the xattrs of a znode, packed one behind the other: u8 length of the name, u32 of the value, both. */
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/base/wire.h"
#include "replica/state/node.h"

enum { FRAME_BYTES = 5 };

bool xattr_next(struct bytes *packed, struct bytes *name, struct bytes *value)
{
    struct reader in = {packed->at, packed->len, false};
    uint8_t name_len = get_u8(&in);
    uint32_t value_len = get_u32(&in);
    *name = get_bytes(&in, name_len);
    *value = get_bytes(&in, value_len);
    *packed = (struct bytes){in.at, in.left};
    return !in.bad;
}

bool xattr_find(struct bytes packed, struct bytes name, struct bytes *value)
{
    struct bytes found;
    while (xattr_next(&packed, &found, value))
        if (bytes_equal(found, name))
            return true;
    return false;
}

bool xattr_valid(struct bytes packed)
{
    struct bytes name, value;
    size_t sum = 0;
    while (packed.len > 0) {
        if (!xattr_next(&packed, &name, &value) || xattr_name_check(name) != ERR_OK)
            return false;
        sum += name.len + value.len;
    }
    return sum <= LIMIT_XATTRS_BYTES;
}

static void pack(struct writer *out, struct bytes name, struct bytes value)
{
    put_u8(out, (uint8_t)name.len);
    put_u32(out, (uint32_t)value.len);
    put_bytes(out, name.at, name.len);
    put_bytes(out, value.at, value.len);
}

int xattr_edit(struct bytes packed, struct bytes name, const struct bytes *value, struct blob **to)
{
    size_t sum = value == NULL ? 0 : name.len + value->len;
    uint8_t *room = mem_alloc(packed.len + FRAME_BYTES + sum + 1);
    struct writer out = {room};
    struct bytes other, content;
    while (xattr_next(&packed, &other, &content)) {
        if (bytes_equal(other, name))
            continue;
        pack(&out, other, content);
        sum += other.len + content.len;
    }
    if (value != NULL)
        pack(&out, name, *value);
    bool fits = sum <= LIMIT_XATTRS_BYTES;
    if (fits)
        *to = blob_new(room, (size_t)(out.at - room));
    free(room);
    return fits ? ERR_OK : ERR_XATTR_SPACE;
}

enum node_special xattr_special(struct bytes packed)
{
    struct bytes name, value;
    while (xattr_next(&packed, &name, &value)) {
        if (!bytes_are(name, SPECIAL_XATTR))
            continue;
        return bytes_are(value, SPECIAL_FIFO)     ? SPECIAL_IS_FIFO
               : bytes_are(value, SPECIAL_SOCKET) ? SPECIAL_IS_SOCKET
                                                  : SPECIAL_NONE;
    }
    return SPECIAL_NONE;
}

int xattr_name_check(struct bytes name)
{
    if (!bytes_begin_with(name, "user."))
        return ERR_NOT_SUPPORTED;
    if (bytes_begin_with(name, "user.pact."))
        return ERR_NOT_PERMITTED; /* those are computed */
    if (name.len > LIMIT_XATTR_NAME_BYTES)
        return ERR_NAME_TOO_LONG;
    return name.len == strlen("user.") || memchr(name.at, 0, name.len) != NULL ? ERR_INVALID : ERR_OK;
}
