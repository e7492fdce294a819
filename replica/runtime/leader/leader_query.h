/*
 * leader_query.h - queries that only the leader can answer, after a quorum has confirmed that it still leads. They are
 * the heartbeats of sessions, and the commit point for `sync` and for mounts that attach.
 *
 * The queries of one turn are sent together. If this replica leads, it uses one barrier of Zab. Otherwise it sends one
 * message to the leader. After a change of leader all queries are repeated, and followers resend their own.
 *
 * A follower that is a quorum with the leader confirms its own question for the commit point, so that question needs no
 * barrier. A heartbeat always takes a barrier, and only the answer to a heartbeat lengthens a lease.
 *
 * A follower may have shown entries that the leader has not committed yet (replica/zab/early.c). The commit point is
 * given only when it includes those entries. Heartbeats do not wait for them.
 */
#ifndef PACT_LEADER_QUERY_H
#define PACT_LEADER_QUERY_H

#include "proto/peer.h"

struct attachment;
struct replica;

/* The heartbeats of ZooKeeper's clients have this bit in their tag. The other bits are the time of their sending. */
#define TAG_OF_CLIENTS (UINT64_C(1) << 63)

enum leader_query_kind {
    LEADER_QUERY_HEARTBEAT,    /* from a local mount; acknowledged if its session is alive */
    LEADER_QUERY_COMMIT_POINT, /* from this replica: the commit point that it must catch up with */
    LEADER_QUERY_SESSIONS,     /* from a follower, or from the ZooKeeper port here: heartbeats */
    LEADER_QUERY_BARRIER,      /* from a follower: the commit point */
};

/* Receives `zxid`, the leader's commit point at a time after the query with this id was asked. */
typedef void leader_query_answer(struct replica *replica, struct attachment *attachment, uint64_t id, uint64_t zxid);

struct leader_query {
    struct leader_query *prev, *next;
    enum leader_query_kind kind;
    uint64_t token; /* the token of the batch in which it was sent; 0: not sent yet */
    uint64_t zxid;  /* Once the barrier is done: the answer, which waits for its commit */
    struct attachment *attachment;
    struct message_heartbeat heartbeat;
    leader_query_answer *answer; /* for LEADER_QUERY_COMMIT_POINT: the callback, which gets `id` */
    uint64_t id;
    uint32_t peer; /* the follower, and its tag */
    uint64_t tag;
    uint64_t *sessions; /* owned */
    size_t session_count;
};

void leader_query_heartbeat(struct replica *replica, struct attachment *attachment,
                            const struct message_heartbeat *heartbeat);
/* Asks for the leader's commit point on behalf of `attachment`. The query is dropped when the attachment leaves. */
void leader_query_level(struct replica *replica, struct attachment *attachment, uint64_t id,
                        leader_query_answer *answer);
/* Asks for the commit point without an attachment; all callers in one turn share one query. Returns the query's id. */
uint64_t leader_query_shared_level(struct replica *replica, leader_query_answer *answer);
void leader_query_sessions(struct replica *replica, uint32_t peer, const struct peer_heartbeats *heartbeats);
void leader_query_barrier(struct replica *replica, uint32_t peer, uint64_t tag);

/* Answers the queries whose commit has come, and sends those that were not sent yet. It runs at the end of a turn. */
void leader_queries_ask(struct replica *replica);
/* Returns when leader_queries_ask has queries to send (clock_ms): 0 for at once, and UINT64_MAX for never. */
uint64_t leader_queries_due_ms(const struct replica *replica);
/* Takes Zab's confirmation that this replica led. The commit point of `token` is `zxid`, once that is committed. */
void leader_queries_led(struct replica *replica, uint64_t token, uint64_t zxid);
/* These two handle the leader's answers to this follower. */
void leader_queries_acknowledged(struct replica *replica, const struct peer_heartbeats *acks);
void leader_queries_answered(struct replica *replica, const struct peer_barrier *barrier);
/* Marks this replica's queries as unsent, and drops the followers', when the leader changes or is lost. */
void leader_queries_ask_anew(struct replica *replica);
/* These drop the queries of a mount, or of a follower. */
void leader_queries_forget(struct replica *replica, const struct attachment *attachment);
void leader_queries_forget_peer(struct replica *replica, uint32_t peer);
void leader_queries_free(struct replica *replica);

#endif
