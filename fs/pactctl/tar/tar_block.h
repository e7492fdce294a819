/* tar_block.h - the layout of a tar archive, for the files that write and parse it.
 *
 * libarchive only decompresses. Its tar format cannot read the `comment` records that exports contain (tar.h). */
#ifndef PACT_TAR_BLOCK_H
#define PACT_TAR_BLOCK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fs/pactctl/tar/tar.h"

enum { TAR_BLOCK_BYTES = 512, TAR_NS_PER_SECOND = 1000000000 };

enum tar_type {
    TAR_TYPE_OLD_FILE = '\0',
    TAR_TYPE_FILE = '0',
    TAR_TYPE_HARD_LINK = '1',
    TAR_TYPE_SYMLINK = '2',
    TAR_TYPE_CHARACTER_DEVICE = '3',
    TAR_TYPE_BLOCK_DEVICE = '4',
    TAR_TYPE_DIRECTORY = '5',
    TAR_TYPE_FIFO = '6',
    TAR_TYPE_CONTIGUOUS = '7',
    TAR_TYPE_PAX = 'x',
    TAR_TYPE_PAX_GLOBAL = 'g',
    TAR_TYPE_PAX_SOLARIS = 'X',
    TAR_TYPE_GNU_LISTED_DIRECTORY = 'D', /* An incremental archive has these. */
    TAR_TYPE_GNU_LONG_LINK = 'K',
    TAR_TYPE_GNU_LONG_PATH = 'L',
    TAR_TYPE_GNU_SPARSE = 'S',
    TAR_TYPE_GNU_LABEL = 'V'
};

/* A part of a sparse file that is not a hole. */
struct tar_extent {
    char offset[12], bytes[12];
};

/* Numbers are octal text, or binary if the first bit is set. A text that fills its field has no '\0'. */
struct tar_block {
    char path[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8], type, link[100], magic[6], version[2];
    char user[32], group[32], major[8], minor[8];
    union {
        char prefix[155]; /* The start of the path, if the magic is POSIX's. */
        struct {
            char unused[41];
            struct tar_extent extents[4];
            char continues, real_size[12];
        } gnu;
    };
    char padding[12];
};
_Static_assert(sizeof(struct tar_block) == TAR_BLOCK_BYTES, "a header is one block");

#define TAR_POSIX_MAGIC      "ustar"
#define TAR_XATTR_KEY        "SCHILY.xattr."     /* GNU tar and bsdtar read this record, … */
#define TAR_BSDTAR_XATTR_KEY "LIBARCHIVE.xattr." /* … and only bsdtar this one, whose value is in base64. */

/* One member with what its extended headers add. */
struct tar_member {
    enum tar_type type; /* FILE, HARD_LINK, SYMLINK or DIRECTORY */
    const char *path;
    const char *link; /* A link's target, or "". */
    uint32_t mode, uid, gid;
    int64_t mtime_ns, atime_ns; /* since 1970 */
    struct bytes data;          /* A file's content. */
    const struct tar_xattr *xattrs;
    size_t xattr_count;
};

/* --- tar_block.c --- */

/* Returns false if the field holds no number, or one beyond int64_t. An empty field is 0. */
bool tar_get_number(const char *field, size_t len, int64_t *number);
/* Works like tar_get_number for the unsigned decimal number of a pax record. */
bool tar_get_decimal(struct bytes text, int64_t *number);
void tar_set_checksum(struct tar_block *block);
bool tar_is_header(const struct tar_block *block); /* Its checksum is right. */
bool tar_is_zeros(const struct tar_block *block);
/* Returns how many bytes follow `len` bytes of content up to the next block. */
size_t tar_padding(uint64_t len);

/* --- tar_pack.c --- */

/* Each returns false if the stream has failed; errno says why. */
bool tar_pack_member(FILE *to, const struct tar_member *member);
bool tar_pack_end(FILE *to);

#endif
