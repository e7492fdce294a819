/* holds.h - which part of the tree each mount holds, and what it is told of it. Who holds nothing that an entry
 * concerns costs nothing.
 *
 * What a mount is told are records of its view (replica/state/view.h), one step for each entry that concerns it:
 *
 *  a hold of | tells
 *  a node    | where it is, what it is, that it ends
 *  names     | of a directory: the same, its names, and the znodes that they name
 *  all       | the same of everything below it
 *
 *  1. A mount has a record of each directory above what it holds, and is told if one of them moves: holds of nodes are
 *     added for them.
 *  2. What moves to where the mount holds nothing is held itself from that entry on: a move is never a gap.
 *  3. What is asked for is answered behind everything that was told before, and at that position.
 *  4. As long as a listing is under way, what concerns it is told whole: the view may not have it yet.
 *
 *  5. Of a directory that its principal may not read, a mount is told the name if it is on the way to one that he may;
 *     to it, such a directory has these names alone. What moves across that border is not told: the holder is to begin
 *     anew.
 *
 * Pure but for memory: no clock, no links. Not thread-safe. */
#ifndef PACT_HOLDS_H
#define PACT_HOLDS_H

#include "proto/message.h"
#include "replica/state/view.h"

enum {
    HOLDER_SLICE_BYTES = 256 * 1024,      /* a listing goes on once less than this waits to be sent */
    HOLDER_OWED_BYTES = 8 * 1024 * 1024,  /* who takes so little that more waits is to begin anew */
    HOLDS_OWED_BYTES = 256 * 1024 * 1024, /* all together; beyond, whoever is owed more than his part is the first */
    HOLDS_AHEAD_BYTES = 64 * 1024,        /* a listing looks ahead as far as this */
};

struct holds;
struct holder;

struct holds *holds_new(void);
void holds_free(struct holds *holds); /* without holders */
/* To be watched by the state (state_watch); NULL: nobody holds anything. */
struct touches *holds_touches(struct holds *holds);
size_t holds_count(const struct holds *holds); /* of all holders together */

/* Whose request an entry was is told the result. `session` 0: nobody's. */
struct holder *holder_new(struct holds *holds, const struct state *state, uint64_t session, void (*wake)(void *arg),
                          void *arg); /* `wake`: it is owed something, from now on; NULL: nobody wants to know */
/* It is told what this principal may read, and if it knows of that, of which files the content is withheld. */
void holder_limit(struct holder *holder, uint64_t principal, bool knows_withheld);
bool holder_rests(const struct holder *holder); /* it is owed nothing, and waits for nothing to be listed */
void holder_free(struct holds *holds, struct holder *holder);

/* Asks for a hold, or for the sums of a directory (HOLD_SUMS); answered under `number`, unless that is 0. TOO_MANY: it
 * holds LIMIT_HOLDS, or has asked for so much that is not listed yet. */
int holder_ask(struct holds *holds, struct holder *holder, enum hold_kind kind, uint64_t id, uint64_t number);
void holder_let_go(struct holds *holds, struct holder *holder, const struct state *state, uint64_t id);
/* Tells it the grants of its own principal, if that has any. They hold for as long as its link does. */
void holder_tell_principal(struct holds *holds, struct holder *holder, const struct state *state, uint64_t principal);
/* Tells it where the state is, if it does not know. */
void holder_tell_position(struct holds *holds, struct holder *holder, const struct state *state);
/* Lists what was asked for, as far as there is room. True: there is more to list. */
bool holder_work(struct holds *holds, struct holder *holder, const struct state *state);

/* What an entry has led to. `changes` may be NULL only if there are no holders. */
void holds_applied(struct holds *holds, const struct state *state, const struct entry *entry,
                   const struct result *result, const struct changes *changes);

/* Whether an entry may have changed the border of what somebody may read, or moved something across it; and whether it
 * did so to a limited holder. What that is owed then has to be dropped, unsent, and it begins anew. */
bool holds_may_cross(const struct holds *holds, const struct state *state, const struct changes *changes);
bool holder_is_crossed(const struct holds *holds, const struct holder *holder, const struct state *state,
                       const struct changes *changes);

/* What is to be sent to it next, and that so much of it was. */
struct bytes holder_owed(const struct holder *holder);
void holder_sent(struct holds *holds, struct holder *holder, size_t len);
bool holder_lags(const struct holds *holds, const struct holder *holder); /* it is owed too much */

#endif
