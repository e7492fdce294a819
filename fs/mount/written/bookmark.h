/* bookmark.h - the part of a descriptor's state (written.h) that outlives a worker. It lies in the handover. */
#ifndef PACT_BOOKMARK_H
#define PACT_BOOKMARK_H

#include <stdbool.h>
#include <stdint.h>

/* How far a descriptor is with its generation. The later values let more kinds of read move it on. */
enum progress {
    PROGRESS_INSIDE,   /* It has read nothing, or its last read ended before the end. */
    PROGRESS_AT_END,   /* Its last read reached the end, so fstat(2) shows the newest generation. */
    PROGRESS_PAST_END, /* It has got end-of-file, so the next read beyond the end moves on. */
    PROGRESS_TOLD,     /* fstat(2) has shown the newest generation, so a read at offset 0 moves on too. */
    PROGRESS_LOCKED,   /* Its process may hold a new lock, so each read moves on that does not continue the last. */
};

struct bookmark {
    uint32_t rewrites; /* node_stat.rewrites of the generation that it reads */
    uint32_t size;     /* The bytes of that generation, when the descriptor last looked. */
    /* The child of the opener that replaced the file, or 0. The caller tells when the child has ended. */
    int32_t replaced_by;
    enum progress progress;
    bool has_read_start; /* It has read at offset 0. */
    bool dirty;          /* Changes that were made through it are not committed yet, or were lost. */
    bool creates;        /* It has to publish or remove its file, if the file is unborn. */
    bool keeps_writes;   /* Its writes are committed even if the writer is killed. */
    bool unclosed;       /* It has made a commit, and other hosts have not heard of its close. */
};

#endif
