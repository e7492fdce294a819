/* zab_message.h - the messages of Zab between replicas, as plain structs. replica/zab/zab.h has the protocol. */
#ifndef PACT_ZAB_MESSAGE_H
#define PACT_ZAB_MESSAGE_H

#include <stdbool.h>
#include <stdint.h>

enum zab_role { ZAB_LOOKING = 1, ZAB_FOLLOWING = 2, ZAB_LEADING = 3 };

struct zab_vote {           /* better: higher epoch, then zxid, then id */
    uint32_t leader, epoch; /* epoch: the candidate's current */
    uint64_t zxid;
};

enum zab_message_kind {
    ZAB_VOTE = 1,           /* to all: a notification of the election */
    ZAB_FOLLOWER_INFO = 2,  /* follower → leader: I follow you (CEPOCH) */
    ZAB_NEW_EPOCH = 3,      /* leader → follower: NEWEPOCH(e') */
    ZAB_ACK_EPOCH = 4,      /* follower → leader: ACK-E */
    ZAB_SYNC = 5,           /* leader → follower: how its history becomes mine; entries or a snapshot follow */
    ZAB_NEW_LEADER = 6,     /* leader → follower: NEWLEADER(e'), to be acknowledged once `zxid` is durable */
    ZAB_ACK_NEW_LEADER = 7, /* follower → leader */
    ZAB_UP_TO_DATE = 8,     /* leader → follower: a quorum has acknowledged; serve, from commit point `zxid` */
    ZAB_ENTRIES = 9,        /* leader → follower: entries; here only the header */
    ZAB_ACK = 10,           /* follower → leader: durable up to zxid */
    ZAB_COMMIT = 11,        /* leader → follower: committed up to zxid, as far as it is durable at that follower */
    ZAB_PING = 12,          /* leader → follower */
    ZAB_PONG = 13,
};

enum zab_sync { ZAB_DIFF = 1, ZAB_TRUNC = 2, ZAB_SNAP = 3 };

struct zab_message {
    enum zab_message_kind kind;
    bool voter;     /* the sender may vote; only then does anything it says count for a quorum */
    uint32_t epoch; /* the leader's e' of this term (NEW_EPOCH and later); FOLLOWER_INFO: accepted; ACK_EPOCH: current;
                       VOTE: the sender's current */
    uint64_t zxid;  /* FOLLOWER_INFO, ACK_EPOCH: last of the history; SYNC: go on after this (TRUNC: cut down to it
                       first; SNAP: of the snapshot that follows); NEW_LEADER: end of the history; UP_TO_DATE, COMMIT,
                       PING: the commit point; ACK, PONG, ACK_NEW_LEADER: durable; VOTE: last of the history */
    uint64_t round; /* VOTE: the election's logical clock; PING, PONG: number of the ping; FOLLOWER_INFO, NEW_EPOCH,
                       ACK_EPOCH, SYNC: number of the follower's attempt, by which answers to an older one show */
    enum zab_role role;   /* VOTE: of the sender */
    struct zab_vote vote; /* VOTE: for whom; when FOLLOWING or LEADING: the leader, with `epoch` of its term */
    bool fresh; /* VOTE, FOLLOWER_INFO: the sender has no history, or only a backup's; NEW_EPOCH: the ensemble's first
                   term; ACK_EPOCH: accepted just now (a promise can be given to one leader only) */
    enum zab_sync sync; /* SYNC */
    /* ENTRIES, all of one epoch: the zxid before the first, the first, the last; how many. `zxid`: the commit point.
     * zab_entries makes it. `last` of all others: the entry, known to be committed, that made the sender's list of
     * voters, `first`: the last such entry in its history; 0: none did. */
    uint64_t previous, first, last;
    uint32_t count;
    /* VOTE, PING, PONG: the sender's clock, and the receiver's last sent_ms plus the time since that arrived. 0: none.
     */
    uint64_t sent_ms, echo_ms;
    /* These two are as in struct zab_progress. PING has those of the best quorum, and ENTRIES has none. */
    uint32_t sync_ms, delay_ms;
    bool stands_back; /* VOTE, PONG: the sender is too slow to lead, if others can */
    bool slow_link;   /* VOTE, PONG: what the sender sends to the receiver is late */
};

#endif
