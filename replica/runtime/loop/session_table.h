/*
 * session_table.h - what the leader must know about sessions beyond the state: when each was last heard from, and the
 * number of its newest proposal.
 */
#ifndef PACT_SESSION_TABLE_H
#define PACT_SESSION_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/hash_table.h"

struct attachment;
struct session_info;
struct state;

/* The newest unbroken run of OP_RESULT entries, by their zxids or by a session's numbers (leader/predict.h). */
struct result_run {
    uint64_t before; /* the entry before the first one */
    uint64_t last;
};

struct live_session {
    uint64_t id;
    uint64_t number;     /* the newest proposed; the next must be one more */
    uint64_t heard;      /* the table's now_ms of the last sign of life */
    uint64_t excused_ms; /* A silence that begins before this running time is planned (leader/due.c). */
    uint64_t close_zxid; /* the last close that this replica has proposed; see `closing` */
    struct result_run results;
    uint32_t timeout_ms;
    bool is_client;                /* The session is that of a ZooKeeper client. */
    bool closing;                  /* Its close is proposed, so heartbeats are no longer acknowledged. */
    bool is_ended;                 /* An operator has ended it. It keeps its locks until its lease has run out. */
    bool has_leftovers;            /* The close is applied, and has left znodes for the leader to delete. */
    bool asked_resend;             /* A resend was already requested for the current gap in its numbers. */
    struct attachment *attachment; /* NULL: no link carries it */
    UT_hash_handle hh;
};

struct session_table {
    struct live_session *sessions;
    uint64_t clients;    /* the number of sessions of ZooKeeper clients */
    uint64_t now_ms;     /* running time: pauses of this process do not count against the sessions */
    uint64_t clock_ms;   /* the clock when now_ms was last advanced */
    uint64_t expiry_ms;  /* no session expires before this running time */
    bool sweeps;         /* a session may have leftovers */
    uint64_t sweep_zxid; /* the last entry that this replica has proposed for them */
};

/* Adds all sessions of the state, each with its full timeout from now on. */
void session_table_load(struct session_table *table, const struct state *state);
void session_table_free(struct session_table *table);
struct live_session *session_table_find(struct session_table *table, uint64_t id);
struct live_session *session_table_add(struct session_table *table, const struct session_info *info);
void session_table_remove(struct session_table *table, struct live_session *session);
bool session_table_has_clients(const struct session_table *table); /* of ZooKeeper */
/* Returns whether the session may still be renewed, resumed and used. It may be NULL. */
bool session_table_serves(const struct live_session *session);
void session_table_heard(struct session_table *table, struct live_session *session);
/* Returns the running time at which the session expires unless it is heard from. */
uint64_t session_table_deadline_ms(const struct live_session *session);
/* Restarts the timeout of every session, because a new leader has not heard from any yet. */
void session_table_hear_all(struct session_table *table);
/* When a client's session is taken over, its next request has the number that OP_TAKE_SESSION gives it. Call the first
 * function when that entry is proposed, the second when it is applied. */
void session_table_take(struct session_table *table, struct live_session *session, uint32_t timeout_ms);
void session_table_taken(struct session_table *table, const struct state *state, uint64_t id);
/* Notes that this leader has proposed the session's close as the entry `zxid`. */
void session_table_close(struct live_session *session, uint64_t zxid);
/* Call it when OP_CLOSE_SESSION is applied. Returns true if the state still has the session, with leftovers. */
bool session_table_note_leftovers(struct session_table *table, const struct state *state, uint64_t id);
/* Resets each session's request number from the state. No proposal may be outstanding. */
void session_table_number(struct session_table *table, const struct state *state);
/* Forgets the closes and deletions that were proposed after `zxid`, where a full disk has cut the log. Those up to
 * `zxid` will still be applied. The numbers are wrong until session_table_number. */
void session_table_cut(struct session_table *table, uint64_t zxid);
/* Forgets all proposals that were not applied, at a change of role. */
void session_table_withdraw(struct session_table *table, const struct state *state);
/* Advances the running time to clock_ms, so that later signs of life carry the present time. */
void session_table_pass_time(struct session_table *table, uint64_t clock_ms);

/* The state keeps only a hash of a session's secret (BLAKE2b, 32 bytes, no key), because clients can read the state. */
void session_hash_secret(const uint8_t *secret, uint8_t *hash);
bool session_has_secret(const struct session_info *info, const uint8_t *secret);

#endif
