/* The inode numbers of past directories. */
#include <assert.h>

#include "fs/mount/past/past_table.h"

#define PAST_BIT (1ull << 62)

enum {
    AT_BITS = 24,   /* The low bits of an inode number hold the name's number and the kind of control file. */
    NAME_BITS = 21, /* This is enough for the names that fit into LIMIT_PAST_BYTES. The other bits hold the kind. */
};

bool past_is(fuse_ino_t ino)
{
    return ino >> 62 == 1;
}

uint32_t past_at(fuse_ino_t ino)
{
    return (uint32_t)(ino & ((1u << NAME_BITS) - 1));
}

enum control past_control(fuse_ino_t ino)
{
    return (enum control)(ino >> NAME_BITS & ((1u << (AT_BITS - NAME_BITS)) - 1));
}

fuse_ino_t past_control_ino(fuse_ino_t directory, enum control kind)
{
    assert(kind < 1 << (AT_BITS - NAME_BITS));
    return directory | (fuse_ino_t)kind << NAME_BITS;
}

uint64_t past_number(fuse_ino_t ino)
{
    return (ino & ~PAST_BIT) >> AT_BITS;
}

fuse_ino_t past_top(uint64_t number)
{
    return PAST_BIT | number << AT_BITS;
}

fuse_ino_t past_sibling(fuse_ino_t ino, uint32_t at)
{
    return past_top(past_number(ino)) | at;
}
