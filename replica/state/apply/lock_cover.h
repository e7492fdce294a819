/* lock_cover.h - the bytes of one znode that POSIX locks may hold. While many waiters are granted in a row, the cover
 * spares most of them a search through all holders.
 *
 * A cover may include bytes that nobody holds any more, but it never lacks a byte that is held. A cover only saves
 * time: where it cannot rule out a holder, the caller searches the holders. */
#ifndef PACT_LOCK_COVER_H
#define PACT_LOCK_COVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct lock;

struct lock_spans {
    struct lock_span {
        uint64_t start, end; /* both included */
    } * list;                /* in ascending order; no two overlap */
    size_t count, capacity;
};

/* A cover begins as {0}, and then rules out nothing. */
struct lock_cover {
    size_t grants;
    struct lock_spans held, exclusive;
};

/* Notes a lock that has just become a holder. The caller must note every new holder of the znode until it frees the
 * cover. */
void lock_cover_note(struct lock_cover *cover, const struct lock *holder);
void lock_cover_free(struct lock_cover *cover);

/* Returns true only if no holder conflicts with the lock. */
bool lock_cover_admits(const struct lock_cover *cover, const struct lock *lock);
/* Returns true only if no holder in the lock's space overlaps the lock or is adjacent to it. */
bool lock_cover_isolates(const struct lock_cover *cover, const struct lock *lock);

#endif
