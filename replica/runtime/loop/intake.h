/* intake.h - lets the requests of this replica's connections go to the leader in turns.
 *
 * Each connection of a mount or a ZooKeeper client has a *lane*. A request is *in flight* from its turn until this
 * replica has applied its entry. While too much is in flight, requests are *held* in their lanes.
 *
 *  1. A lane passes on its session's numbers in order. It begins anew when the first unapplied number comes.
 *  2. Waiting lanes share the bytes equally (weighted fair queueing). So equal requests go in the order of their
 *     arrival, and a small request passes large ones.
 *  3. At most LIMIT_IN_FLIGHT_BYTES and one request are in flight, which is well within a link's queue. Large requests
 *     have a smaller window, so that the queue before a small request stays short.
 *  4. A lane may always hold one request. Further requests share LIMIT_HELD_BYTES. A request without room is dropped,
 *     and the client is asked to send it again when the lane is empty.
 *
 * Nothing here decides a result. The leader takes each number once and in order, whatever the intake does. */
#ifndef PACT_INTAKE_H
#define PACT_INTAKE_H

#include "proto/base/pace.h"
#include "proto/peer.h"

struct replica;
struct intake_lane;

/* What a kind of connection does for its lane. Neither function may free the lane. */
struct intake_calls {
    /* Submits a request whose turn has come. The request is borrowed. */
    void (*submit)(struct replica *replica, struct intake_lane *lane, const struct peer_forward *request);
    /* Asks the client to send all its unanswered requests again. */
    void (*resend)(struct replica *replica, struct intake_lane *lane);
};

enum lane_state {
    LANE_IN_ORDER,
    LANE_LACKS,     /* A number is missing. Later numbers are dropped. */
    LANE_HAS_ASKED, /* The same, and the client has been asked to send its requests again. */
};

struct intake_lane {
    const struct intake_calls *calls;
    void *owner;
    enum lane_state state;
    uint64_t generation;             /* If it is not the intake's, the rest of the lane is out of date. */
    uint64_t accepted, sent;         /* the newest number that is held or in flight, and the newest in flight */
    size_t flight_bytes;             /* as they count in the window */
    struct held_request *held;       /* a utlist; owned */
    struct intake_lane *prev, *next; /* in the intake's line, while requests are held */
    uint64_t finish;                 /* the place in that line, as in intake.virtual_bytes */
};

struct intake {
    struct intake_lane *line; /* a utlist, by `finish` */
    size_t waiting;           /* the number of those lanes */
    uint64_t virtual_bytes;   /* what a lane would have sent if it had always waited */
    uint64_t generation;
    size_t flight_bytes, held_bytes;
    size_t flight_limit, held_limit;    /* bytes, as in rules 3 and 4; the simulator lowers them */
    struct pace pace;                   /* the window for large requests */
    struct {                            /* the one request whose time is being measured */
        const struct intake_lane *lane; /* NULL: none */
        uint64_t number, sent_ms;
        size_t flight_bytes;
    } sample;
};

struct intake intake_new(void);
/* `calls` is borrowed. intake_leave must be called before the lane's memory is freed. */
struct intake_lane intake_lane_new(const struct intake *intake, const struct intake_calls *calls, void *owner);

/* Takes a request of the lane's session, and submits it now or holds a copy. Without a leader the request is dropped,
 * because all clients send their requests again once there is one. */
void intake_offer(struct replica *replica, struct intake_lane *lane, const struct peer_forward *request);
/* Submits the held requests whose turn has come. It runs in each turn, after entries were applied. */
void intake_run(struct replica *replica);
/* Notes that the entry with this number of the lane's session is applied. */
void intake_applied(struct replica *replica, struct intake_lane *lane, uint64_t number);
/* Forgets the lane's requests, when its connection has lost its session. */
void intake_leave(struct intake *intake, struct intake_lane *lane);
/* Forgets all requests. The caller asks all clients to send their requests again. */
void intake_forget(struct intake *intake);

#endif
