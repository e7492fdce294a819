/* moves.h - the steps of which a schedule consists. */
#ifndef PACT_SEARCH_MOVES_H
#define PACT_SEARCH_MOVES_H

#include "tests/search/world.h"

enum { MOVES_MOST = 256, MOVE_TEXT_BYTES = 24 };

struct move {
    uint8_t kind;     /* a row of the table in moves.c */
    uint8_t id, peer; /* Replica `id` acts. The peer is 0 for a move that concerns only that replica. */
};

/* Lets replica 1 lead, and all replicas follow that are not away. */
void moves_begin(struct world *world);
/* Lists the moves that are possible and within the budget, and returns their number. */
size_t moves_list(const struct world *world, struct move list[MOVES_MOST]);
bool move_is_possible(const struct world *world, struct move move);
/* Makes a possible move, and all work that follows without a choice. */
void move_make(struct world *world, struct move move);

/* The text of a move is its name and one or two ids, as in "crash:2" or "receive:2,1". */
void move_write(struct move move, char text[MOVE_TEXT_BYTES]);
bool move_read(const char *text, struct move *move); /* Returns false if no move has that text. */

#endif
