/*
 * moves.h - finds out whether a path has come to lead to another znode since a zxid. The functions are pure.
 *
 * A mount can rename a directory, which changes the paths below it but not the stats there. A client that reconnects
 * must still get the events for those paths. The tree does not record renames, so the port keeps a small table of them.
 * The answer may be yes although nothing has moved, which costs one needless event. It is never wrongly no.
 */
#ifndef PACT_ZK_MOVES_H
#define PACT_ZK_MOVES_H

#include "replica/state/state.h"

enum { MOVES_SLOTS = 4096 };

/* Initialize it with zeros. */
struct moves {
    uint64_t unknown_until;      /* Renames up to this zxid may not have reached moves_note. */
    uint64_t zxids[MOVES_SLOTS]; /* by id modulo MOVES_SLOTS: the last entry that gave such a znode a new name */
};

/* Records the changes of an entry that has just been applied. */
void moves_note(struct moves *moves, const struct state *state, const struct changes *changes);
/* Returns whether this znode or one of its ancestors may have got its name after the zxid `seen`. */
bool moves_since(const struct moves *moves, const struct state *state, const struct node *node, uint64_t seen);

#endif
