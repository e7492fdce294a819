#include "fs/mount/files/listing.h"

#include <assert.h>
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

const char *listing_at(const struct listing *listing, size_t index, struct fuse_entry_param *entry)
{
    if (!listing || index >= listing->count)
        return NULL;
    const struct name *name = &listing->names[index];
    *entry = (struct fuse_entry_param){.attr = {.st_ino = name->ino, .st_mode = name->type}};
    return listing->text + name->at;
}

struct listing_reply listing_reply_begin(fuse_req_t req, bool is_plus, size_t size)
{
    return (struct listing_reply){.req = req, .is_plus = is_plus, .buffer = mem_alloc(size), .size = size};
}

/* Without a buffer, libfuse only computes an entry's size. */
bool listing_reply_fits(const struct listing_reply *reply, const char *name)
{
    const size_t needed = reply->is_plus ? fuse_add_direntry_plus(reply->req, NULL, 0, name, NULL, 0)
                                         : fuse_add_direntry(reply->req, NULL, 0, name, NULL, 0);
    return needed <= reply->size - reply->len;
}

void listing_reply_add(struct listing_reply *reply, const char *name, const struct fuse_entry_param *entry, off_t next)
{
    char *to = reply->buffer + reply->len;
    const size_t room = reply->size - reply->len;
    reply->len += reply->is_plus ? fuse_add_direntry_plus(reply->req, to, room, name, entry, next)
                                 : fuse_add_direntry(reply->req, to, room, name, &entry->attr, next);
    assert(reply->len <= reply->size);
}

bool listing_reply_send(struct listing_reply *reply)
{
    const bool is_sent = send_reply_buf(reply->req, reply->buffer, reply->len) == 0;
    free(reply->buffer);
    return is_sent;
}
