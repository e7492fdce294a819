/* slow.h - logs operations that take longer than mounts should have to wait. */
#ifndef PACT_SLOW_H
#define PACT_SLOW_H

#include <stdbool.h>
#include <stdint.h>

struct slow {
    const char *what;   /* for example "a write" */
    const char *advice; /* what the operator should check */
    uint64_t count;     /* slow operations since the last log line */
    uint64_t worst_ns;  /* the longest of them */
    uint64_t told_ms;   /* the time of the last log line; 0: never */
};

/* Records an operation that took `ns`. The first slow one is logged at once, later ones in summaries. Returns true if
 * it logged a line. */
bool slow_note(struct slow *slow, uint64_t ns, uint64_t now_ms);

#endif
