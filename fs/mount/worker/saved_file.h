/* saved_file.h - the file of cache=FILE. It holds a saved view (saved_view.h), and says whose view that is.
 *
 *   15 bytes   "pactfs-cache 1\n"
 *   32 bytes   a hash of the mount's key
 *   u64        the id of the directory that was mounted
 *   u32, text  the servers that the mount was given, as HOST:PORT,…; then two commas and the members, if it knew them
 *   …          the records of the view
 *   32 bytes   a hash of everything before it
 *
 * Numbers are little-endian, and hashes are BLAKE2b. The file's mtime is the last date at which the view was known to
 * be current. */
#ifndef PACT_SAVED_FILE_H
#define PACT_SAVED_FILE_H

#include "proto/net/link/link.h"
#include "replica/state/view.h"

struct saved_file;

/* The mount that a view belongs to. */
struct saved_owner {
    const struct link_keys *keys;
    const char *servers; /* HOST:PORT,… */
    const char *members; /* The ensemble's members in the same form, or NULL. They are only written. */
};

struct saved {
    struct state *view;
    char *members; /* HOST:PORT,…, or NULL if the file lacks them. */
    uint64_t root;
    int64_t date_ns; /* It is above 0. */
};

/* Opens the directory of the absolute `path`, and makes the directory if it is missing. The file need not exist.
 * Returns ERR_OK, or ERR_IO or ERR_INVALID with the reason in `text`. */
int saved_file_open(const char *path, const char *mountpoint, struct saved_file **file, char *text, size_t text_len);
void saved_file_close(struct saved_file *file); /* NULL is allowed. */

/* Reads the file. Returns NULL, or in a static string the reason why the file must not be served. The file is this
 * owner's if the keys are equal and the two lists of servers have an address in common. */
const char *saved_file_read(const struct saved_file *file, const struct saved_owner *owner, struct saved *saved);
/* Frees what saved_file_read has filled in, also after it has failed. */
void saved_clear(struct saved *saved);

/* These three return 0 or an errno. saved_file_write replaces the file atomically, with mode 0600, and waits for the
 * disk. It fails with EFBIG beyond LIMIT_CACHE_FILE_BYTES. saved_file_confirm records that the view is still current.
 */
int saved_file_write(const struct saved_file *file, const struct saved_owner *owner, uint64_t root,
                     struct bytes records);
int saved_file_confirm(const struct saved_file *file);
int saved_file_remove(const struct saved_file *file);

#endif
