/*
 * past.h - builds an earlier state of the tree on request, beside the current one, from a snapshot and the log after
 * it.
 *
 *     the loop reads a slice from the disk ─► a worker loads or applies it ─► next slice … ─► the state is ready
 *
 * The replica goes on serving between slices. Building one directory needs only the memory of that directory
 * (replica/state/load/excerpt.h), while the whole tree needs that of a second tree. Either may use half of the free
 * memory, and is refused beyond that. Only one earlier state exists at a time, so the memory does not grow with the
 * number of clients.
 *
 * A QUERY_AUDIT is answered in the same way. Its result is not the last state, but the changes on the way to it.
 */
#ifndef PACT_PAST_H
#define PACT_PAST_H

#include "proto/query.h"
#include "replica/runtime/loop/runtime.h"

struct past;

/*
 * Starts building the state of query->moment. A QUERY_PAST must have its path from the root, and gets only that
 * subtree. QUERY_STATE gets the whole state. Returns ERR_OK, or ERR_TOO_MANY if another earlier state is open.
 */
int past_open(struct replica *replica, const struct query *query, struct past **past);
/* Works like past_open, but gathers a principal's page for a QUERY_AUDIT. */
int past_open_audit(struct replica *replica, uint64_t principal, const struct query *query, struct past **past);
/* Returns whether building has ended. *code is then ERR_OK, ERR_TOO_EARLY (the log does not go back so far),
 * ERR_TOO_BIG (for the query or for the memory), ERR_NO_SPACE (for the scratch file), ERR_CORRUPT or ERR_IO.
 * A page fails with ERR_BUSY if its part of the log was purged meanwhile, and the query can then be repeated. */
bool past_is_over(const struct past *past, int *code);
/* Writes a sentence for the client about such an error. */
void past_explain(const struct past *past, int code, char *text, size_t text_len);
struct bytes past_asked_path(const struct past *past); /* the path of the query; borrowed */
struct state *past_state(struct past *past);           /* borrowed; its cursors end before past_close */
struct audit_page *past_page(struct past *past);       /* borrowed */
void past_close(struct past *past);                    /* may be called at any time, and with NULL */

#endif
