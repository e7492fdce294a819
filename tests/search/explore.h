/* explore.h - visits every state that the moves can reach within the bounds, depth first. */
#ifndef PACT_SEARCH_EXPLORE_H
#define PACT_SEARCH_EXPLORE_H

#include "tests/search/moves.h"

enum { SCHEDULE_MOVES = 400 };

struct schedule {
    struct move moves[SCHEDULE_MOVES];
    size_t count;
};

struct exploration {
    uint64_t states;
    size_t depth;
    uint64_t counts[COUNTS];      /* over all moves that were made, without those of moves_begin */
    char wrong[SHELL_TEXT_BYTES]; /* "": all properties hold in all states */
    struct schedule schedule;     /* leads to that violation; no single move can be left out */
};

/* Stops at the first violation whose text begins with `wanted`, and goes no further from a state with another
 * violation. "" wants every violation. A failed assertion is a violation that begins with "Assertion". */
void explore(const struct bounds *bounds, const char *wanted, struct exploration *result);

/* Plays a schedule until its first violation, and sets `wrong` to that violation or to "". Returns false if a move is
 * not possible. `trace` may be NULL. */
bool replay(const struct bounds *bounds, const struct schedule *schedule, FILE *trace, char wrong[SHELL_TEXT_BYTES]);

#endif
