/* pass.h - finds the end of a rewrite whose descriptor stays open, as that of a daemon's status file does.
 *
 * A *pass* starts with a truncation, or with a write at offset 0. The pass is finished when its writer pauses or starts
 * again. A descriptor's first version gets all its time whatever the writer does, because a close may still come.
 *
 * A wrong guess makes a call wait longer, or a commit come early. Only this folder includes this header. */
#ifndef PACT_WRITTEN_PASS_H
#define PACT_WRITTEN_PASS_H

#include "fs/mount/buffer/machine.h"

/* Finishes the passes in the file's buffer, and returns true, if the edit is about to start the next one. */
bool pass_finish_before(struct written *written, struct descriptor *writer, struct edit edit);
/* Follows an edit that the buffer has just taken. */
void pass_follow(struct written *written, struct descriptor *writer, struct edit edit);

/* Each of these returns a time, which may be over. Until that time, the buffer may have half of a rewrite, and is left
 * alone by readers, by other processes' announcements, and by its timer. */
uint64_t pass_readable_ms(const struct pending_version *buffer);
uint64_t pass_announceable_ms(const struct pending_version *buffer);
uint64_t pass_due_ms(const struct written *written, const struct pending_version *buffer);

#endif
