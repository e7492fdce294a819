/* lock_words.h - a lock as people read it: in .pact/locks and of `pactctl locks`. Pure. */
#ifndef PACT_LOCK_WORDS_H
#define PACT_LOCK_WORDS_H

#include "fs/client/text/escape.h"
#include "replica/state/state.h"

struct lock_words {
    const char *kind;  /* flock, posix, entry */
    const char *mode;  /* shared, exclusive */
    const char *state; /* holds, waits; of an entry: first, later */
    char host[ESCAPED * LIMIT_HOST_BYTES + 1], command[ESCAPED * LIMIT_COMMAND_BYTES + 1];
    char since[48]; /* UTC, in milliseconds: 2026-01-31T23:59:59.999Z */
    char range[48]; /* first and last byte: 0-end, 5-9 */
};

/* `host`: of its session. */
void lock_describe(const struct lock_info *info, const char *host, struct lock_words *words);

/* A list of numbered entries. It begins as {0}, and the caller frees `rows`. */
struct entry_rows {
    struct entry_row {
        struct lock_info info;
        const char *path; /* borrowed */
        char host[LIMIT_HOST_BYTES + 1];
    } * rows;
    size_t count, room;
};

void entry_rows_add(struct entry_rows *list, const struct lock_info *info, const char *path, const char *host);
/* Sorts the entries of each directory by their age, and marks all but the oldest as waiting. */
void entry_rows_sort(struct entry_rows *list);

#endif
