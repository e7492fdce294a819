#include "fs/mount/files/listing.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"

struct name {
    fuse_ino_t ino;
    mode_t type;
    size_t at; /* The name's offset in listing.text. */
};

struct listing {
    struct name *names;
    size_t count, capacity;
    char *text; /* NUL-terminated names one after the other */
    size_t len, text_capacity;
};

struct listing *listing_new(void)
{
    struct listing *listing = mem_new(sizeof *listing);
    return listing;
}

void listing_free(struct listing *listing)
{
    if (!listing)
        return;
    free(listing->names);
    free(listing->text);
    free(listing);
}

void listing_add(struct listing *listing, const char *name, fuse_ino_t ino, mode_t type)
{
    size_t len = strlen(name) + 1;
    listing->names = mem_reserve(listing->names, &listing->capacity, listing->count + 1, sizeof *listing->names);
    listing->text = mem_reserve(listing->text, &listing->text_capacity, listing->len + len, 1);
    listing->names[listing->count++] = (struct name){ino, type, listing->len};
    memcpy(listing->text + listing->len, name, len);
    listing->len += len;
}

size_t listing_pack(fuse_req_t req, const struct listing *listing, size_t from, char *to, size_t size)
{
    size_t len = 0;
    for (size_t i = from; i < listing->count; i++) {
        const struct name *name = &listing->names[i];
        struct stat attr = {.st_ino = name->ino, .st_mode = name->type};
        size_t needed = fuse_add_direntry(req, to + len, size - len, listing->text + name->at, &attr, (off_t)(i + 1));
        if (needed > size - len)
            break;
        len += needed;
    }
    return len;
}
