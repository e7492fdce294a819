/* draft_file.h - a new local file that gets its name only when the file is complete.
 *
 * A draft has no name, so a killed process leaves nothing behind. The name PATH.partial is needed for the moment of a
 * replacement, and all the time on a filesystem without O_TMPFILE. A draft is locked while it has that name. The next
 * draft that needs the name removes a file that nobody has locked. */
#ifndef PACT_DRAFT_FILE_H
#define PACT_DRAFT_FILE_H

#include <stdbool.h>
#include <sys/types.h>

struct draft_file {
    int fd; /* The caller writes to this descriptor, and does not close it. */
    char *path, *partial;
};

enum draft_naming { DRAFT_CREATES, DRAFT_REPLACES };

/* The following functions return 0 or an errno. EBUSY means that another process keeps PATH.partial. */

/* After an error there is nothing to close. */
int draft_file_open(struct draft_file *draft, const char *path, mode_t mode);
/* Names the draft, and waits until its content and its name are on the disk. DRAFT_CREATES can give EEXIST. */
int draft_file_publish(struct draft_file *draft, enum draft_naming naming);
/* Opens, fills, publishes and closes a draft. Several processes may do that at once. */
int draft_file_write(const char *path, const char *content, mode_t mode, enum draft_naming naming);
int draft_file_write_bytes(const char *path, const void *content, size_t len, mode_t mode, enum draft_naming naming);

/* Discards the draft unless it was published. */
void draft_file_close(struct draft_file *draft);

/* Returns whether `path` still names the open file. The previous holder of a lock may have removed the name. */
bool is_open_as(int fd, const char *path);

#endif
