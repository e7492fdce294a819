/* listing.h - a directory's names as they were at opendir or rewinddir, so that each is listed exactly once whatever
 * changes meanwhile. */
#ifndef PACT_LISTING_H
#define PACT_LISTING_H

#define FUSE_USE_VERSION 314
#include <fuse_lowlevel.h>

struct listing;
struct listing *listing_new(void);          /* never NULL */
void listing_free(struct listing *listing); /* NULL is fine */
void listing_add(struct listing *listing, const char *name, fuse_ino_t ino, mode_t type);
/* Packs entries from `from` on into a buffer, as READDIR answers; returns the length. */
size_t listing_pack(fuse_req_t req, const struct listing *listing, size_t from, char *to, size_t size);

#endif
