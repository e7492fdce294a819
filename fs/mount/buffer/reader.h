/* reader.h - which content a read-only descriptor keeps, and when it moves on. Only this folder includes it. */
#ifndef PACT_WRITTEN_READER_H
#define PACT_WRITTEN_READER_H

#include "fs/mount/buffer/machine.h"

/* --- the kept content: kept.c --- */

/* Returns whether two contents agree in their first `end` bytes. `before` must have that many. */
bool content_same_start(const struct data *before, const struct data *after, uint64_t end);
/* Records the content that a reader is shown. The reader is not behind any more. */
void kept_set(struct written *written, struct descriptor *reader, struct data *data, int64_t mtime_ns);
/* Makes a reader stay with its content. That may take the content from the readers that fell behind first. */
void kept_freeze(struct written *written, struct descriptor *reader);

/* --- generations and scans: generation.c --- */

/* A content of a file. The data is borrowed. */
struct sight {
    struct data *data;
    uint64_t generation;
    int64_t mtime_ns;
};

/* Puts each version of the file that changes it in place onto the content below it. Returns the newest content. */
struct sight generation_newest(struct written_file *file);
/* Makes the readers of a generation fall behind, with the generation's last content. */
void generation_end(struct written *written, struct written_file *file, struct sight last);
/* Notes that the file gets shorter, while the kernel may keep the old size. */
void generation_doubt_size(struct written_file *file);
/* Sets the file's committed content. `replaced` begins a new generation. */
void generation_commit(struct written *written, struct written_file *file, struct committed now, bool replaced);
/* Shows the readers of the committed generation its newest content. */
void generation_refresh(struct written *written, struct written_file *file);

/* Returns whether the reader stays with another generation than the newest. */
bool reader_is_older(const struct descriptor *reader);
/* Shows a reader that is not behind a content, unless its scan has read other bytes. */
void reader_show(struct written *written, struct descriptor *reader, struct sight sight);
/* Makes the reader's next call see the newest content. */
void reader_move_on(struct written *written, struct descriptor *reader);
void reader_end_scan(struct written *written, struct descriptor *reader);
/* Moves on the readers of the file that the process has opened. */
void readers_move_on(struct written *written, struct written_file *file, int32_t opener);
/* Follows a change of the file by this family. */
void readers_follow_change(struct written *written, struct written_file *file, const struct family *family);

/* --- read.c --- */

/* Returns whether the caller or the opener, or a descendant, has taken a lock or made a name since the last read. */
bool reader_has_named(const struct written *written, const struct descriptor *reader, const struct family *family);
/* Returns whether the descriptor keeps a content that the caller knows to be old. A seek or a copy then moves the
 * descriptor on. */
bool reader_is_shown(const struct descriptor *descriptor, const struct family *family);
/* Applies what has happened since the descriptor's last call. Returns whether it keeps an old content. */
bool reader_catch_up(struct written *written, struct descriptor *descriptor, const struct family *family);
/* Returns whether a call through the descriptor has to wait before it sees the newest content. */
bool reader_must_wait(struct written *written, const struct descriptor *descriptor, const struct visit *visit);

#endif
