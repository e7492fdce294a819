/* calls.h - counts the kernel's requests to this mount, by kind. Calls that the kernel answers from its caches never
 * arrive here. */
#ifndef PACT_CALLS_H
#define PACT_CALLS_H

#include <stddef.h>

#include "proto/base/figures.h"

struct calls;

struct calls *calls_new(void);
void calls_free(struct calls *calls);
/* Counts a request as it was read from the kernel. Any thread may call it. */
void calls_count(struct calls *calls, const void *request, size_t len);
/* Records that a program's change was committed or refused after `ns` nanoseconds. Any thread may call it. */
void calls_wrote(struct calls *calls, uint64_t ns);
void calls_writes(struct calls *calls, struct histogram *writes); /* Copies the histogram of those times. */
/* Visits each kind of request that has occurred. */
void calls_each(const struct calls *calls, void (*visit)(void *arg, const char *kind, uint64_t count), void *arg);
/* Writes a line with name and count for each kind that has occurred, and a NUL. Returns the length, which is below
 * cap. */
size_t calls_text(const struct calls *calls, char *to, size_t cap);

#endif
