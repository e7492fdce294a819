/* log_sync.h - syncs the log, and measures the disk.
 *
 * A fast disk is synced in the loop, which saves two wake-ups for each write. A slow disk is synced by a worker thread,
 * so that the loop goes on with pings, heartbeats and reads. A disk can stall without warning, and a ZooKeeper client
 * cannot move without harm. So the worker makes all syncs while any replica has such a client. Only the pipeline starts
 * and ends syncs, because only the pipeline can handle their errors. */
#ifndef PACT_LOG_SYNC_H
#define PACT_LOG_SYNC_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

struct replica;

enum log_sync_state {
    LOG_SYNC_IDLE,
    LOG_SYNC_WORKING, /* The worker writes. */
    LOG_SYNC_WORKED,  /* The worker is done, and the store has yet to take the result. */
    LOG_SYNC_AWAITED, /* The store has taken the result, but the loop still owns the request. */
};

struct log_sync { /* Zero-initialise. */
    enum log_sync_state state;
    uv_work_t work;
    uv_sem_t done;         /* The worker posts it. It exists while the loop owns the request. */
    uint64_t begun_ns;     /* of the worker's sync */
    uint64_t worked_ns;    /* The worker sets it. */
    uint64_t took_ms;      /* by the last sync */
    uint64_t before_ms;    /* by the sync before that */
    uint64_t stall_ms;     /* the sum of the last syncs, back to one that took less than SLOWER_MS */
    uint64_t overload_ms;  /* the sum of the slow syncs since the disk last recovered */
    uint64_t recovers_ms;  /* From then on, a quick sync counts as a recovery. */
    uint64_t ended_ms;     /* of the last sync */
    uint64_t by_worker_ms; /* Until then the worker syncs, although the last sync was fast. */
};

/* These return ERR_OK, or the store's error. */
/* Makes all that was appended durable, and waits for that. */
int log_sync_all(struct replica *replica);
/* Does the same on a fast disk. Otherwise it only starts a sync, whose end causes a turn. */
int log_sync_turn(struct replica *replica);
/* Waits for the worker's sync, if there is one. */
int log_sync_wait(struct replica *replica);

/* Takes the time of a sync of another file than the log. */
void log_sync_note(struct log_sync *sync, uint64_t took_ms);
/* Returns for how long the worker's sync has lasted, or 0 if there is none. */
uint64_t log_sync_age_ms(const struct log_sync *sync);
/* Works like log_sync_age_ms, but also while the loop waits for that sync. */
uint64_t log_sync_pending_ms(const struct log_sync *sync);
/* These two forget a sync after SLOW_SHOWN_MS. The first returns the time of the last sync, or of the present one if
 * that is longer already. The second overlooks one slow sync, unless that sync still runs and has exceeded
 * LIMIT_SLOW_MS. */
uint64_t log_sync_ms(const struct log_sync *sync);
uint64_t log_sync_usual_ms(const struct log_sync *sync);

#endif
