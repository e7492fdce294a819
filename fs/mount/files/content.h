/* content.h - the content of large files in large directories, which a mount fetches at open and drops again.
 *
 * The view has such a file with a placeholder as its data (data_is_absent) until a process opens the file. An open file
 * never loses its content. When the view exceeds memory=, the content that was opened longest ago is dropped first. */
#ifndef PACT_CONTENT_H
#define PACT_CONTENT_H

#include "fs/mount/base/mount.h"

struct contents;

struct contents *contents_new(void);
void contents_free(struct contents *contents);

/* Between these two calls the file's content is not dropped, so an open can look at the content and then make its
 * handle. They are thread-safe and may nest. */
void content_pin(struct mount *mount, uint64_t id);
void content_unpin(struct mount *mount, uint64_t id);
/* Returns whether the view has the file without its content. */
bool content_is_absent(struct mount *mount, uint64_t id);

/* Drops content if the view is too large. The client thread calls it when it is idle. */
void contents_drop(struct mount *mount);

#endif
