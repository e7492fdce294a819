/*
 * queries.h - serves one-time queries (proto/query.h), from clients that are attached or not.
 *
 *     ASKED ──commit point known──► WAITING ──applied here──► ANSWERING ──last part taken──► forgotten
 *
 * A link's queries are answered in order, one part per turn, and only a little ahead of what the client has
 * acknowledged. A client that asks for much, or reads nothing, therefore costs only LIMIT_QUERIES paths and one znode's
 * data.
 *
 * A QUERY_PAST waits before ANSWERING until the state of that moment has been built (past.h), one at a time. A
 * QUERY_AUDIT waits in the same way for its page, unless a follower has gathered the page (audit_follow.h).
 */
#ifndef PACT_QUERIES_H
#define PACT_QUERIES_H

#include "proto/message.h"

struct attachment;
struct replica;

void pending_queries_add(struct replica *replica, struct attachment *attachment, const struct message_query *asked);
/* Sends the next part, if there is one and the client can take it. Returns true if more may be left for another
 * turn. */
bool pending_queries_pump(struct replica *replica, struct attachment *attachment);
/* Answers all queries with ERR_NO_QUORUM, so that the client asks another replica. */
void pending_queries_send_away(struct replica *replica, struct attachment *attachment);
void pending_queries_forget(struct attachment *attachment);

#endif
