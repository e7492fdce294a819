/* pages.h - threads that drop the kernel's cached pages of a file whose data has changed.
 *
 * The kernel writes a dirty page back before it drops the page. It writes none while it waits for the answer to a
 * truncation of the file, and that answer may need the client thread. So the client thread leaves the notification to
 * another thread, and waits for it only as long as no truncation of the file is unanswered.
 *
 * A thread may be blocked in the kernel when the process ends, as in expiry.h. The functions are thread-safe. */
#ifndef PACT_PAGES_H
#define PACT_PAGES_H

#include "fs/mount/base/mount.h"

struct pages;

/* The last byte of a file. Storing it in the page cache tells the kernel that the file has grown. */
struct last_byte {
    uint64_t size; /* The file's size in bytes, or 0 if nothing is to be stored. */
    char value;
};

struct pages *pages_new(void);
/* Call this after the client is closed, and before the FUSE session is destroyed. A thread that is blocked in the
 * kernel is left behind. */
void pages_free(struct pages *pages);

/* Drops the inode's pages, and then stores its last byte. The kernel knows the inode by `nodeid`, and perhaps by
 * aliases. The caller is no handler's thread, and holds no lock: the kernel may come back with a request to write a
 * page. */
void pages_drop(const struct mount *mount, fuse_ino_t ino, fuse_ino_t nodeid, bool has_alias, struct last_byte last);

/* Returns whether a drop or a truncation of the inode is under way. Both wait for the inode's locked pages. */
bool pages_are_changing(struct pages *pages, fuse_ino_t ino);

/* These two follow the truncations. Call the first with each request of the kernel, as it was read, and the second with
 * the number of each reply, before it is written. */
void pages_note_request(struct pages *pages, const void *request, size_t len);
void pages_note_reply(struct pages *pages, uint64_t unique);

#endif
