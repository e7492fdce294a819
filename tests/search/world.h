/* world.h - one state of an exhaustive search: the ensemble of zab_shell.h, the packets under way, and what is left of
 * the budget.
 *
 * Time stands still. A timeout or the result of an election is a move (moves.h), so no vote is ever sent. Any replica
 * that may stand can be a candidate, and any replica can follow any candidate. That includes every result of the real
 * election. */
#ifndef PACT_SEARCH_WORLD_H
#define PACT_SEARCH_WORLD_H

#include "tests/support/zab_shell.h"

enum { WORLD_PACKETS = 200, SEARCH_CHANGES = 2 };

/* A schedule has at most so many moves of each of these kinds. */
enum budget {
    FREE_OF_CHARGE,
    WRITES,
    CHANGES,
    CONFIRMATIONS,
    CANDIDACIES,
    FOLLOWINGS,
    CRASHES,
    LOST_DISKS,
    FULL_DISKS,
    SNAPSHOTS,
    PINGS,
    QUESTIONS,
    RESETS,
    BUDGETS,
};

/* The bounds of one search. Replica 1 leads at first. A set of replicas is a string of their ids, and NULL is empty. */
struct bounds {
    uint32_t members;                    /* 0: three */
    const char *voters;                  /* NULL: "123"; the other members observe */
    const char *changes[SEARCH_CHANGES]; /* the voters after each change; these set the budget CHANGES */
    const char *candidates;              /* NULL: each voter can stand */
    const char *away;                    /* These replicas do not follow at first. */
    const char *stalled;                 /* These replicas may apply entries before their own sync. */
    const char *prompt;                  /* These replicas sync at once, which makes a search smaller. */
    bool has_no_list;      /* The members have never changed, so no list names their disks. All members must vote. */
    uint32_t counter_last; /* as in struct zab_options */
    /* Usually, a message of a term that its receiver has left arrives at once, unless it belongs to a snapshot. With
     * this option it can arrive at any time. */
    bool delays_stale;
    uint8_t budget[BUDGETS];
};

struct world_packet {
    uint32_t from, to;
    struct shell_packet content;
};

/* The search hashes the bytes of this struct. */
struct world_state {
    uint8_t budget[BUDGETS];
    uint8_t linked[SHELL_IDS];  /* for each replica, the set of peers to which a connection exists */
    uint8_t sending[SHELL_IDS]; /* those of them of whose connection the replica has learnt */
};

struct world {
    struct shell shell;
    const struct bounds *bounds;
    struct world_state state;
    size_t packet_count;
    struct world_packet packets[WORLD_PACKETS]; /* of all links, each in its order */
};

uint8_t set_of(const char *ids);

/* The ensemble has logged one entry, and its replicas have no links yet. `bounds` is borrowed. */
struct world *world_new(const struct bounds *bounds);
void world_free(struct world *world);

void world_start(struct world *world, uint32_t id);
void world_power_off(struct world *world, uint32_t id); /* The entries that are not synced are lost. */

bool world_is_linked(const struct world *world, uint32_t a, uint32_t b);
/* The packets of the last connection are lost. Each replica learns of the new connection by a packet. */
void world_link(struct world *world, uint32_t a, uint32_t b);
/* Replica `id` ends the connection. What that replica has sent may still arrive, before the peer learns of the end. */
void world_unlink(struct world *world, uint32_t id, uint32_t peer);

/* Each of these two returns an index of `packets`, or -1. A PING or PONG may overtake the packets before it. */
int world_first_packet(const struct world *world, uint32_t from, uint32_t to);
int world_overtaking_packet(const struct world *world, uint32_t from, uint32_t to);
void world_deliver(struct world *world, int index);

/* --- saved.c --- */

/* Returns a hash of all that can influence the later moves. It is never 0. */
uint64_t world_fingerprint(const struct world *world);
/* Copies the state, but not the logs, the counts or the trace, which all states share. `to` may be zeroed memory, and
 * then serves only as the source of another copy. Each replica must be on. */
void world_copy(struct world *to, const struct world *from);

#endif
