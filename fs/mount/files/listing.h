/* listing.h - a directory's names as they were at opendir or rewinddir, so that each is listed exactly once whatever
 * changes meanwhile. */
#ifndef PACT_LISTING_H
#define PACT_LISTING_H

#include <stdbool.h>

#include "fs/mount/base/send_reply.h"

struct listing;
struct listing *listing_new(void);          /* never NULL */
void listing_free(struct listing *listing); /* NULL is fine */
void listing_add(struct listing *listing, const char *name, fuse_ino_t ino, mode_t type);
/* Returns the name at `index`, or NULL after the last one or without a listing. It fills *entry with only the inode
 * number and the type. */
const char *listing_at(const struct listing *listing, size_t index, struct fuse_entry_param *entry);

/* A reply to READDIR or READDIRPLUS, which takes entries while they fit. */
struct listing_reply {
    fuse_req_t req;
    bool is_plus;
    char *buffer;
    size_t len, size; /* bytes */
};

struct listing_reply listing_reply_begin(fuse_req_t req, bool is_plus, size_t size);
bool listing_reply_fits(const struct listing_reply *reply, const char *name);
/* Adds an entry that fits. `next` is the offset of the entry after it. With entry->ino 0, the kernel takes only the
 * inode number and the type from entry->attr. Otherwise it treats the entry of a READDIRPLUS as the reply to a lookup.
 */
void listing_reply_add(struct listing_reply *reply, const char *name, const struct fuse_entry_param *entry, off_t next);
/* Sends the reply and frees its buffer. Returns false if the kernel did not get the reply. */
bool listing_reply_send(struct listing_reply *reply);

#endif
