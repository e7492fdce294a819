#include "fs/mount/base/xattrs.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/base/blob.h"

struct xattrs xattrs_copy(struct bytes packed, struct bytes acl)
{
    if (packed.len + acl.len == 0)
        return (struct xattrs){0};
    uint8_t *memory = mem_alloc(packed.len + acl.len);
    if (packed.len)
        memcpy(memory, packed.at, packed.len);
    if (acl.len)
        memcpy(memory + packed.len, acl.at, acl.len);
    return (struct xattrs){{memory, packed.len}, {memory + packed.len, acl.len}, memory};
}

void xattrs_free(struct xattrs *xattrs)
{
    free(xattrs->memory);
    *xattrs = (struct xattrs){0};
}

int xattrs_change(struct xattrs *xattrs, const struct op_xattr *op, bool removes)
{
    struct bytes old;
    struct blob *packed;
    const bool there = xattr_find(xattrs->packed, op->name, &old);
    if (there && op->flag == XATTR_MUST_CREATE)
        return ERR_EXISTS;
    if (!there && (removes || op->flag == XATTR_MUST_REPLACE))
        return ERR_NO_XATTR;
    const int code = xattr_edit(xattrs->packed, op->name, removes ? NULL : &op->value, &packed);
    if (code != ERR_OK)
        return code;
    struct xattrs before = *xattrs;
    *xattrs = xattrs_copy(blob_bytes(packed), before.acl);
    xattrs_free(&before);
    blob_unref(packed);
    return ERR_OK;
}
