/* slow.h - a line in the log when something takes longer than mounts can be asked to wait for. */
#ifndef PACT_SLOW_H
#define PACT_SLOW_H

#include <stdbool.h>
#include <stdint.h>

struct slow {
    const char *what;   /* "a write" */
    const char *advice; /* what to look at */
    uint64_t count;     /* since the last line … */
    uint64_t worst_ns;  /* … the longest of them */
    uint64_t told_ms;   /* when that was; 0: never */
};

/* Records an operation that took `ns`. The first slow one is logged at once, later ones in summaries. Returns true if
 * it logged a line. */
bool slow_note(struct slow *slow, uint64_t ns, uint64_t now_ms);

#endif
