/* content.h - the content that a mount fetches at open and drops again: that of large files in large directories
 * (node_is_large_directory).
 *
 * The view has such a file with a placeholder as its data (data_is_absent) until a process opens the file for more
 * than an append or a rewrite. An open file never loses its content. When the view exceeds memory=, the content that
 * was opened longest ago is dropped first. */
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

/* An open's wait for content. The file may be replaced meanwhile. The kernel then repeats the open once, and that open
 * must find the content of the file that has the name by then. */
struct content_wait {
    uint64_t file;   /* the znode that is being opened */
    uint64_t wanted; /* The znode to subscribe to: that file, or the one that has replaced it. */
    uint32_t name;   /* The slot of the name by which the kernel has found the file. */
};

/* Returns whether an open of the znode must wait for content. If so, it fills *wait, and content_end_wait must follow.
 * The caller has pinned the znode. Both functions are thread-safe. */
bool content_begin_wait(struct mount *mount, uint64_t id, struct content_wait *wait);
void content_end_wait(struct mount *mount, const struct content_wait *wait);
/* Returns when an open last missed the content of a removed file (clock.h), or 0. The kernel repeats such an open. The
 * function is thread-safe. */
uint64_t contents_missed_ms(const struct contents *contents);

/* Gives a removed file the content that was on its way, for the opens that wait. The data is borrowed. */
void content_keep_last(struct mount *mount, uint64_t id, struct data *data);

/* Drops content if the view is too large. The client thread calls it when it is idle. */
void contents_drop(struct mount *mount);

#endif
