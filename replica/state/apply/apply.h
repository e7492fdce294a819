/* apply.h - checks requests, and applies entries to a state. replica/state/state.h has the rules and the types. */
#ifndef PACT_APPLY_APPLY_H
#define PACT_APPLY_APPLY_H

#include "replica/state/apply/changes.h"

/* Applies one entry. entry->zxid must be above state_zxid (asserted). Fills *result; appends to *changes if not NULL
 * (cleared first). A refused request is an entry whose result is an error: it changes nothing but zxid, stamp and
 * the session's window. An unusable entry (bad version, name, count …) is such a refusal too: INVALID. */
void state_apply(struct state *state, const struct entry *entry, struct result *result, struct changes *changes);

/* Returns whether a session's request would change nothing if it were applied now, and then fills *result. The answer
 * is false for a request that cannot be tried, such as a lock. The state is the same afterwards. */
bool state_predict(struct state *state, uint64_t session, const struct request *request, struct op_result *result);

/* Gives a copy of an entry's drafted request (request_fields.h) the paths from its session's draft, and applies
 * nothing. Returns ERR_OK or the error that the draft would give. The copy borrows from *rest, which the caller frees.
 */
int state_peek_draft(const struct state *state, uint64_t session, struct request *copy, uint8_t **rest);

/* Whether a request is well formed by itself: limits, names, enums, nesting. ERR_OK or the error apply would give.
 * Mounts and replicas call it before a request takes a number. */
int request_check(const struct request *request);

/* Whether an operation is part of the state's version: others, who have no newer one, could not read it. */
bool state_knows(const struct state *state, const struct request *request);

/* --- sessions and members --- */

/* What OP_TAKE_SESSION makes of a session's last number: the next request has the number after it. */
uint64_t session_number_taken(uint64_t last_number);
/* For the leader: shows deletions of what a closing session still owns, until one visit returns false. Returns false,
 * and shows none, if so little is left that OP_CLOSE_SESSION would remove the session. */
bool state_each_leftover(const struct state *state, uint64_t id, bool (*visit)(void *arg, const struct op_delete *op),
                         void *arg);
/* The incarnation that speaks for a replica; false if none was named. */
bool state_member(const struct state *state, uint32_t id, uint8_t incarnation[INCARNATION_BYTES]);
/* The list of members that was logged last, as text (membership.h), and by which entry; empty: none was. */
struct bytes state_membership(const struct state *state, uint64_t *zxid);

/* --- another ensemble --- */

/* Makes of the state of one ensemble what another one begins with. Sessions have ended, and with them their ephemerals,
 * locks and unborn files; there is no cluster's id and no member. The same state gives the same one, at a zxid
 * STATE_EPOCHS_AHEAD epochs later. False: there are no such epochs; nothing has changed. */
enum { STATE_EPOCHS_AHEAD = 2 };
bool state_leave_ensemble(struct state *state);

#endif
