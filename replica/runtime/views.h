/* views.h - mounts that are told only of what they hold: between their links and holds.h. */
#ifndef PACT_VIEWS_H
#define PACT_VIEWS_H

#include "replica/runtime/runtime.h"

/* Makes the attachment a view that holds nothing yet, and is told of the results of `session`. */
void views_begin(struct replica *replica, struct attachment *attachment, uint64_t session);
/* Attaches a read-only view. `session` is the session that the client has proved to be its own, or 0. */
void views_begin_reading(struct replica *replica, struct attachment *attachment, const struct message_attach *attach,
                         uint64_t session);
/* Disconnects the read-only views, so that they attach again when there is a leader. */
void views_end_reading(struct replica *replica);
void views_end(struct replica *replica, struct attachment *attachment); /* It need not be a view. */
void views_hold(struct replica *replica, struct attachment *attachment, const struct message_hold *hold);
void views_let_go(struct replica *replica, struct attachment *attachment, const struct message_let_go *let_go);
/* Has the view sent the position once that reaches `zxid`, after all records that the position covers. */
void views_await(struct replica *replica, struct attachment *attachment, uint64_t zxid);
bool views_may_rest(const struct attachment *attachment); /* it is owed nothing */
/* Sends what the view is owed, as far as its link takes it. Returns true if there may be more to send. */
bool views_pump(struct replica *replica, struct attachment *attachment);

/* Sends every view the present position before the replica stops. A replica that starts from a snapshot knows no
 * changes before it, and could not tell a view that lags by a heartbeat that it has missed none of them. */
void views_take_leave(struct replica *replica);

/* After each apply. */
void views_applied(struct replica *replica, const struct entry *entry, const struct result *result);

#endif
