/* zab_tale.h - drives the ensemble of zab_shell.h by one clock and one seed. Links are FIFO queues with delays, syncs
 * take time, and the cores run their own elections and timeouts.
 *
 * zab_tale.c has the time and what a test does. zab_tale_link.c has the links. */
#ifndef PACT_TEST_ZAB_TALE_H
#define PACT_TEST_ZAB_TALE_H

#include "tests/support/zab_shell.h"

struct tale_packet {
    struct tale_packet *next;
    uint64_t due_ms;
    bool is_written; /* The receiver has taken the time to write this end of a snapshot. */
    struct shell_packet content;
};

struct tale_pipe { /* one direction of a link */
    struct tale_packet *first, *last;
    bool clogged;              /* nothing comes through, nobody is told */
    struct shell_packet stale; /* the last ENTRIES of some time ago; log 0: none */
};

struct tale_link { /* of two replicas */
    bool up, blocked;
    uint64_t up_ms; /* comes up then; 0: no */
};

struct tale_host {
    bool frozen;
    bool full;             /* the next sync finds no space */
    uint32_t sync_ms;      /* how long a sync takes */
    uint64_t sync_ends_ms; /* 0: no sync is under way */
    uint32_t syncing;      /* the log that this sync makes durable */
};

struct tale {
    struct shell shell;
    uint64_t random;
    bool fixed; /* scenarios: no chance in it, every delay 1 ms */
    struct tale_host hosts[SHELL_IDS];
    struct tale_pipe pipes[SHELL_IDS][SHELL_IDS]; /* from, to */
    struct tale_link links[SHELL_IDS][SHELL_IDS]; /* lower, higher */
    uint32_t distance_ms;                         /* With `fixed`, each message takes so much longer. */
    bool commits_early;                           /* as in struct zab_event */
};

struct tale *tale_new(uint32_t members, uint64_t seed);
void tale_free(struct tale *tale);

/* What the test does. */
void tale_start(struct tale *tale, uint32_t id);
void tale_found(struct tale *tale, uint32_t id, uint64_t zxid); /* on its disk before it starts: the same everywhere */
void tale_power(struct tale *tale, uint32_t id); /* off: what was not synced is lost (by chance: or not) */
void tale_wipe(struct tale *tale, uint32_t id);  /* off, with an empty disk */
int tale_propose(struct tale *tale, uint32_t id, const char *text);
int tale_propose_voters(struct tale *tale, uint32_t id, uint32_t voters); /* Replicas 1 to `voters` are to vote. */
void tale_barrier(struct tale *tale, uint32_t id);
void tale_purge(struct tale *tale, uint32_t id); /* a snapshot of what is applied; the log begins after it */
void tale_full(struct tale *tale, uint32_t id, bool full);
void tale_block(struct tale *tale, uint32_t a, uint32_t b, bool blocked); /* silently */
void tale_replay(struct tale *tale, uint32_t from, uint32_t to); /* old ENTRIES come again, perhaps over a newer link */
void tale_reset(struct tale *tale, uint32_t a, uint32_t b);      /* the link; both are told */
bool tale_next(struct tale *tale, uint64_t until_ms);            /* the next event; false: none before until_ms */
void tale_run(struct tale *tale, uint64_t ms);

/* What there is. */
uint32_t tale_leader(const struct tale *tale); /* the one in ZAB_BROADCAST with the highest epoch; 0: none */
bool tale_settled(const struct tale *tale);    /* all running replicas follow one leader and have applied the same */
uint64_t tale_draw(struct tale *tale, uint64_t below);

/* --- between its parts --- */

/* Passes a packet to a replica now, and lets the replica do the work that follows. */
void tale_deliver(struct tale *tale, uint32_t from, uint32_t to, const struct shell_packet *packet);
void tale_send(struct tale *tale, uint32_t from, uint32_t to, const struct shell_packet *packet);
void tale_receive(struct tale *tale, uint32_t from, uint32_t to); /* takes the first packet of the pipe */
void tale_link_open(struct tale *tale, uint32_t a, uint32_t b);
void tale_link_up(struct tale *tale, uint32_t a, uint32_t b);
void tale_drop(struct tale *tale, uint32_t from, uint32_t peer); /* a replica resets its link */
void tale_unlink_all(struct tale *tale, uint32_t id);
void tale_pipe_clear(struct tale_pipe *pipe);

#endif
