/* model.h - what a file on pactfs holds and what each of its handles reads, in memory: staged writes as
 * rules of a page. Of one process and of up to two mounts, each of which shows every commit when the next call begins.
 *
 * 1. What is written or cut is staged, for all handles of a mount together: the process sees one file through them,
 *    other processes what is committed, but for children of its own, which see what it does. Only a handle opened with
 *    O_TRUNC writes a version of its own, which it alone sees, until that is committed; what the process had staged
 *    before goes with the O_TRUNC.
 * 2. A commit (fsync, the close of a handle that has written, a write with O_APPEND) is one transaction, and `version`
 *    counts them. It puts only what was staged on what is committed by then: other bytes are the others'.
 * 3. Where nothing is staged a handle reads on in the version that it is in. A read at offset 0, at any other offset
 *    than where the last one ended, after one that found the end, or after a commit through this mount by a handle that
 *    can write, moves on: to what the process began to stage last through this mount, or to what is committed. Of a
 *    file up to SMALL the kernel may keep the pages, and each read may show what is committed.
 *    A read that reaches beyond the end of its version also moves on if the file has only grown since.
 * 4. stat shows a process that has staged something through this mount the size by what it began to stage last; all
 *    others the committed size.
 * 5. A mapping shows what is committed, at once. (From one of a file with staged writes on all see the same of it:
 *    tests/mount/files/mapped.c.)
 * 6. What was only cut to nothing, as by O_TRUNC, was cut before what is committed since: to the process it does not
 *    show over that, and the next commit through this mount carries it. */
#ifndef PACT_TESTS_FSX_MODEL_H
#define PACT_TESTS_FSX_MODEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { FILE_BYTES = 256 * 1024, SMALL = 4096, HANDLES = 6, MOUNTS = 2, STAGED_WRITES = 500 };

struct content {
    size_t size;
    uint8_t bytes[FILE_BYTES];
};

struct stage {
    int mount;
    bool staged, written; /* written: more than O_TRUNC */
    struct content view;
    bool mine[FILE_BYTES]; /* of the view */
    bool cut;
    size_t low;      /* the smallest size it was cut to, if cut */
    unsigned writes; /* staged */
    uint64_t since;  /* when it began to stage */
    uint64_t over;   /* if it only cut the file to nothing: the version that was committed then */
};

struct handle {
    int fd; /* -1: closed */
    int mount, flags;
    size_t position;
    bool wrote;       /* with the others of its mount */
    struct stage own; /* since O_TRUNC */

    struct content version;
    size_t next;
    bool at_end, small, moves_on;
};

struct model {
    struct content committed;
    uint64_t version, clock;
    struct handle handles[HANDLES];
    struct stage joint[MOUNTS];
};

/* Where a handle's writes are staged. */
struct stage *model_stage(struct model *model, struct handle *handle);

void model_open(struct model *model, struct handle *handle);
void model_write(struct model *model, struct handle *handle, size_t offset, const uint8_t *at, size_t len);
void model_cut(struct model *model, struct handle *handle, size_t size);
/* Zeros, within the size. */
void model_punch(struct model *model, struct handle *handle, size_t offset, size_t len);
/* What is staged becomes committed, with `len` more bytes at the end (a write with O_APPEND; else 0). */
void model_commit(struct model *model, struct handle *handle, const uint8_t *append, size_t len);
/* truncate(2) through a mount: it stages nothing, but cuts what is staged there. */
void model_truncate(struct model *model, int mount, size_t size);

/* The next read's content; and that the read gave so much. */
const struct content *model_reads(struct model *model, struct handle *handle, size_t offset, size_t len);
void model_has_read(struct handle *handle, size_t offset, size_t len);
/* What `len` bytes there may be instead: the committed content, for a small file. */
bool model_may_be_new(struct model *model, struct handle *handle);

/* The size that stat shows on a mount. */
size_t model_size(const struct model *model, int mount);
bool model_any_staged(const struct model *model, int mount);

#endif
