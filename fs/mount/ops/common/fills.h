/* fills.h - delays the reply that ends a file in the page cache, until the kernel knows the file's size.
 *
 * A *fill* is a READ for the page cache. sendfile(2) and splice(2) copy such pages up to the kernel's size, and never
 * ask for the attributes. That size can be too large (attr.h). The kernel pads a short fill with zeros. It also
 * shortens its size, but only if nothing has touched the inode's attributes since the request. Any stat(2) may do that.
 *
 * So a ghost passes the file to stat(2) first. That call sets the size, and then waits for the locked pages of the
 * fill. A second thread therefore watches the size, and sends the reply. The functions are thread-safe. */
#ifndef PACT_FILLS_H
#define PACT_FILLS_H

#include "fs/mount/files/handle.h"

struct fills;

struct fills *fills_new(struct mount *mount);
/* Answers the fills that still wait. Call it after the FUSE loop has ended, and before the session is destroyed. */
void fills_free(struct fills *fills);

/* Replies to a short fill, at once or within a second. `size` is the length in bytes of the content that the reply
 * comes from. It takes over `bytes`, and the handle's lock and reference. */
void fills_reply_short(fuse_req_t req, struct handle *handle, uint64_t size, struct bytes bytes);

#endif
