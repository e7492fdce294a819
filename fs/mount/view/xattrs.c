#include "fs/mount/view/xattrs.h"

#include <stdlib.h>
#include <string.h>

#include "proto/memory.h"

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
