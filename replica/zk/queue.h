/*
 * queue.h - the requests of one ZooKeeper connection, which are answered in the order of their arrival.
 *
 * Reads are answered from the replica's own state. A write is answered when its entry is applied on this replica. Many
 * writes may be in flight. The queue keeps these rules:
 *
 *  1. Only writes are sent to the log, in the order of their numbers. A sent write is preceded only by other sent
 *     writes and by reads. So the session's next applied entry belongs to the first item.
 *  2. A read is answered after the earlier writes are applied, and before the next write is. So it sees the earlier
 *     writes and no later ones. For this, the caller must let the queue continue after each applied entry.
 *  3. A write that exceeds one entry is sent in parts (replica/state/apply/split.h). No later write is sent until its
 * last part is applied.
 *  4. The queue is bounded: see zk_queue_is_full.
 */
#ifndef PACT_ZK_QUEUE_H
#define PACT_ZK_QUEUE_H

#include "replica/zk/authenticator.h"
#include "replica/zk/convert/output.h"
#include "replica/zk/host.h"
#include "replica/zk/watch/moves.h"
#include "replica/zk/watch/watches.h"

/* Counters for monitoring. */
struct zk_counts {
    uint64_t received, sent; /* frames */
    uint64_t answered;       /* Queued requests that were answered. The next fields are their latencies. */
    uint64_t total_ms, min_ms, max_ms, last_ms;
};

/* Limits the warnings for one reason of refusal. See refusal.h. */
struct zk_warning {
    const char *format;
    long cause;
    uint64_t next_ms; /* the earliest time for another warning */
    uint64_t skipped; /* refusals since the last warning */
};
enum { ZK_WARNINGS = 48 };

/* How much memory the port has left for the buffers of all connections. */
enum zk_room {
    ZK_ROOM_PLENTY,
    ZK_ROOM_SHORT, /* No connection reads or answers ahead. */
    ZK_ROOM_NONE,  /* Large requests and large replies also wait. */
};

/* What all connections have in common. */
struct zk_common {
    const struct zk_host *host;
    struct watches *watches;
    struct output scratch;
    enum zk_room room;
    size_t
        answer_limit; /* bytes of a multiRead's reply, if the memory allows less than LIMIT_CLIENT_ANSWER_BYTES; or 0 */
    uint64_t now_ms;  /* the loop's time at the start of this turn */
    struct zk_counts counts;
    struct moves moves;
    struct zk_warning warnings[ZK_WARNINGS];
};

struct zk_queue {
    struct zk_common *common;
    char peer[56];          /* ADDRESS:PORT, for the log */
    uint64_t session;       /* 0 until the connection has a session */
    uint64_t number;        /* the number of the newest submitted write */
    struct zk_item *items;  /* a utlist */
    struct zk_item *unsent; /* the first item that was not yet considered for sending, or NULL */
    struct zk_parts *parts; /* of the last sent write, or NULL if that fits one entry */
    size_t count, bytes, writes;
    size_t reads_between;
    bool resend;               /* The writes in flight must be sent again before anything else. */
    bool ended;                /* The connection closes once the output is sent. */
    bool is_read_only;         /* The replica has no leader. Writes are refused, and new ids are not logged. */
    bool needs_sasl, has_sasl; /* The client must authenticate by SASL, and has done so. */
    struct zk_item *checking;  /* a SASL request whose token is being checked, which is not in `items` yet */
    uint64_t principal;        /* the principal for which the client acts */
    uint8_t *ids;              /* the client's ids, including those whose entries are still in flight */
    size_t ids_len;
    struct watcher watcher; /* Its `owner` is the owner of the queue. */
    struct zk_counts counts;
    int32_t last_op, last_xid; /* These describe the last answered request. */
    uint64_t last_ms;          /* the time of that answer */
    uint64_t last_zxid;        /* the zxid in that answer */
    struct output output;
    size_t largest_reply; /* bytes of the largest reply that may still be unsent */
    size_t being_sent;    /* bytes that left `output` and that the kernel has not taken yet */
};

/* Attaches the queue to a session. The next write gets `number` + 1. `ids` is copied. */
void zk_queue_start(struct zk_queue *queue, uint64_t session, uint64_t number, struct bytes ids);
void zk_queue_free(struct zk_queue *queue);

/* Returns the most bytes that a request with this header may have. */
size_t zk_queue_request_limit(const struct zk_queue *queue, const uint8_t header[ZK_REQUEST_HEADER_BYTES]);
/* Queues a copy of a request frame, given without its length prefix. Pings are answered at once. */
void zk_queue_take(struct zk_queue *queue, const void *at, size_t len);
/* Queues an error for a request of `len` bytes, which is too large. Only its header is read. */
void zk_queue_refuse(struct zk_queue *queue, const uint8_t header[ZK_REQUEST_HEADER_BYTES], size_t len);
/*
 * Returns whether a SASL token waits to be checked. The queue is full meanwhile. The caller passes the result to
 * zk_queue_checked, which takes over step->answer, and then calls zk_queue_go_on. `token` is borrowed until then.
 */
bool zk_queue_token(struct zk_queue *queue, struct bytes *token);
void zk_queue_checked(struct zk_queue *queue, const struct auth_step *step);
/* Returns whether the caller should stop adding requests for now. */
bool zk_queue_is_full(const struct zk_queue *queue);
/* Returns whether the first request can be answered now. It may have been delayed while much output was unsent. */
bool zk_queue_is_ready(const struct zk_queue *queue);
/* Returns whether the first request waits only for ZK_ROOM_NONE to end. */
bool zk_queue_needs_room(const struct zk_queue *queue);
/* Returns about how many bytes the requests and the output take. */
size_t zk_queue_memory(const struct zk_queue *queue);
/* Returns whether the first request is a sync. If so, call zk_queue_go_on when the replica has caught up. */
bool zk_queue_syncs(const struct zk_queue *queue);
/* Returns whether the first request is a closeSession. */
bool zk_queue_is_closing(const struct zk_queue *queue);
/* Sends and answers all that it can. Call it after output was sent, and when the replica has caught up. */
void zk_queue_go_on(struct zk_queue *queue);
/*
 * Answers the write whose entry has just been applied, and the reads behind it. Call it before the next entry is
 * applied. It submits no further writes, so call zk_queue_go_on when the replica can take new entries.
 */
void zk_queue_applied(struct zk_queue *queue, uint64_t number, const struct result *result,
                      const struct changes *changes);
/* Ends the connection after its session was closed, whether by this client or not. */
void zk_queue_closed(struct zk_queue *queue);
/* Makes the next zk_queue_go_on resend the writes in flight with the same numbers, because they may have been lost. */
void zk_queue_resend(struct zk_queue *queue);
/* Works like zk_queue_resend, but numbers the writes from `number` + 1. Call it after the session was taken again. */
void zk_queue_renumber(struct zk_queue *queue, uint64_t number);

#endif
