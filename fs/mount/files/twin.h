/* twin.h - finds the bytes that programs have stored into the mapped pages of a file.
 *
 * The kernel writes a page back whole. The rest of that page may be out of date, and would undo what another host has
 * written there. So the mount keeps a *twin* of the kernel's pages, which is their content without the stores, and
 * takes only the bytes that differ from the twin. The twin shares its blocks with the file's content until they differ,
 * so it costs at most one more copy of the file.
 *
 * The caller holds the lock of file.h. Offsets and lengths are in bytes. */
#ifndef PACT_TWIN_H
#define PACT_TWIN_H

#include "fs/mount/files/file.h"

struct twin {
    struct file *file;
    struct data *pages; /* The twin has a reference. Pages beyond its end have zeros. */
    bool is_known;      /* If `pages` is not known, each written page is taken whole. */
    bool is_behind;     /* The kernel's pages may lack a write(2), or have bytes that were lost. */
    bool is_private;    /* The pages have this host's own copy of a database's index, so fills come from `pages`. */
    bool is_in_doubt;   /* The kernel may have pages of an older content, whose stores cannot be found. */
    struct twin *prev, *next;
};

/* Notes that all pages have this content, and takes a reference. */
void twin_set(struct twin *twin, struct data *pages);
/* Notes that the kernel fills pages from `data`. The offset is below LIMIT_FILE_BYTES. */
void twin_fill(struct twin *twin, uint64_t offset, size_t len, struct data *data);

/* --- In the rest, `twin` is NULL for a file that has none. --- */

/* Notes that the kernel puts zeros into its pages without a fill, as for a truncation. `end` may be UINT64_MAX. */
void twin_zero(struct twin *twin, uint64_t offset, uint64_t end);
/* Passes the stored bytes of written pages to written_write, and returns its result. */
int twin_write(struct twin *twin, struct written *written, struct descriptor *descriptor, const struct actor *actor,
               uint64_t offset, struct bytes pages);
/* Notes a write that does not come from the pages. */
void twin_note_write(struct twin *twin);
/* Notes that writes to the file are lost. */
void twin_forget(struct twin *twin);
/* Takes the twin from its file and out of the list, and frees it. */
void twin_free(struct twin **list, struct twin *twin);

#endif
