/* store.h - durable things of a replica: the log of entries, snapshots, epochs.
 *
 * One thread, but for snapshot_writer functions, which may run in another one (one writer at a time).
 * Errors: ERR_OK or a code of errors.h; store_error then has one line that names file, offset and cause
 * (store_writer_error for snapshot_writer functions). A failed write or sync is final (ERR_IO): the process must end
 * and start again from disk. ERR_NO_SPACE is not: by store_append, store_sync and store_truncate it withdraws what
 * was not yet synced, and all may be tried again when there is room. (Should the process end before anything else
 * could be written, a new start may find it there: submitted, never acknowledged.) ERR_CORRUPT changes nothing on the
 * disk, unless only the history needs what is damaged.
 *
 * The history is all that a start does not need: older snapshots, and the log before the newest one. Any call of the
 * store's thread may drop history that is damaged or takes space which the call needs. store_base_zxid then rises. */
#ifndef PACT_STORE_H
#define PACT_STORE_H

#include "proto/base/errors.h"
#include "proto/base/limits.h"
#include "proto/request.h"
#include "replica/store/disk.h"

struct store;

struct store_options {
    uint64_t segment_bytes;  /* of a new data directory; 0: LOG_SEGMENT_BYTES. A segment bounds the size of an entry */
    uint32_t snapshots_kept; /* 0: LOG_SNAPSHOTS_KEPT */
    bool helper;             /* make the next segment ahead, in a thread of the store's own (it only uses the disk):
                                64 MiB of zeros take 50 ms, and then no append has to wait for them */
    const uint8_t *identity; /* of a new data directory (STORE_IDENTITY_BYTES), for tests; NULL: random */
};

/* Opens or creates; recovers: cuts a torn tail, refuses corruption (ERR_CORRUPT), an unknown format (ERR_BAD_FORMAT).
 * Damage that a whole snapshot makes up for only shortens the history. Of other damage in the log, the text says which
 * entries a cut of the log would lose.
 * `disk` is borrowed until store_close. On error *store is NULL and text (of text_len bytes) says why. */
int store_open(const struct disk *disk, const struct store_options *options, struct store **store, char *text,
               size_t text_len);
void store_close(struct store *store);
/* Whether a directory holds a store already; nothing is made, or locked, there. */
bool store_is_in(const char *directory);
const char *store_error(const struct store *store);
const char *store_writer_error(const struct store *store); /* of the last snapshot_writer function that failed */
/* What store_open had to put right (a torn tail it cut, a damaged snapshot it passed over); "": nothing. */
const char *store_notice(const struct store *store);
/* Random, made with the data directory (16 bytes): another one means that the old directory was lost. */
const uint8_t *store_identity(const struct store *store);

/* --- the log --- */

/* The newest appended, durable or not. Without any above it: where the log begins (store_base_zxid). */
uint64_t store_last_zxid(const struct store *store);
uint64_t store_durable_zxid(const struct store *store); /* the same, of what is durable */
uint64_t store_base_zxid(const struct store *store);    /* the log has every entry above this one; 0: from the start */
uint64_t store_log_bytes(const struct store *store);
/* How much log had been written when this entry was, from any origin that stays while the store is open; give or take
 * 256 KiB. */
uint64_t store_log_offset(struct store *store, uint64_t zxid);
/* Log written after the newest snapshot's zxid, give or take 256 KiB. Entries are exact within one epoch. */
uint64_t store_since_snapshot_bytes(const struct store *store);
uint64_t store_since_snapshot_entries(const struct store *store);

/* Adds an encoded entry (≤ LIMIT_ENTRY_BYTES); zxid above the last (else ERR_INVALID). Not durable until store_sync.
 * At least LIMIT_BATCH_BYTES of entries fit between two syncs, of 64 bytes and more each; ERR_TOO_MANY: sync first.
 * After ERR_NO_SPACE nothing appended since the last sync is there. */
int store_append(struct store *store, uint64_t zxid, struct bytes entry);
/* Everything appended is durable on ERR_OK. After ERR_NO_SPACE nothing appended since the last sync is there. */
int store_sync(struct store *store);
/* These three are store_sync in steps, of which the second may run in another thread. If the first returns ERR_OK, the
 * others must follow. Between them, store_sync, store_truncate, store_snapshot_done and store_close are forbidden, and
 * what is appended waits for the next sync. The first step needs an appended entry. */
int store_sync_begin(struct store *store);
void store_sync_work(struct store *store);
int store_sync_end(struct store *store);
/* Removes every entry above zxid, durably (Zab's TRUNC). Syncs first what was appended. ERR_INVALID: it would reach
 * behind the newest snapshot. */
int store_truncate(struct store *store, uint64_t zxid);
/* Makes the next segment of the log ready, if it is not: for callers without the helper thread. Takes 50 ms. */
int store_prepare(struct store *store);

/* Reads entries above `after` in order, also while appending goes on: it sees what is durable. ERR_NO_NODE if that
 * part was purged, or if entries that were given have been truncated since: open another one. */
struct log_reader;
int log_reader_open(struct store *store, uint64_t after, struct log_reader **reader);
/* The next entry, borrowed until the next call; *zxid = 0 at the end for now (call again later). ERR_CORRUPT, ERR_IO:
 * only log_reader_close. */
int log_reader_next(struct log_reader *reader, uint64_t *zxid, struct bytes *entry);
void log_reader_close(struct log_reader *reader);

/* --- epochs (Zab's acceptedEpoch and currentEpoch) and the vote's identity --- */

struct epochs {
    uint32_t accepted, current;
    bool voter; /* may this replica vote? False in a new data directory: what was promised with a lost one is not known.
                   In one from before this was kept: true if there is a current epoch (an ensemble of one) */
};
struct epochs store_epochs(const struct store *store);
int store_set_epochs(struct store *store, struct epochs epochs); /* all of them at once, durable on ERR_OK */

/* --- whose it is --- */

/* The member of an ensemble that writes here, and all its members, in order; ids are 1 to 255, 0 behind the last. */
struct member_ids {
    uint8_t id, members[LIMIT_REPLICAS];
};
/* All zero in a new data directory, and in one from before this was kept. */
struct member_ids store_member_ids(const struct store *store);
int store_set_member_ids(struct store *store, struct member_ids member_ids); /* durable on ERR_OK */

/* What earlier starts of the replica have left for the next one. All zero in a new data directory. */
struct start_notes {
    bool kept;           /* The program that last wrote here before store_open keeps these notes. */
    uint8_t recovered;   /* So many requests for --recover must not act again. */
    bool superseded;     /* Another ensemble has taken the place of the one that wrote here. */
    bool roll_called;    /* All members had brought a state from ZooKeeper, so their ensemble may have begun. */
    bool founders_voted; /* Each of those members had been a voter of ZooKeeper. */
    uint32_t adopted;    /* stands for the --adopt that must not act again; 0: there is none */
};
struct start_notes store_start_notes(const struct store *store);
int store_set_start_notes(struct store *store, struct start_notes notes); /* durable on ERR_OK */

/* --- snapshots --- */

uint64_t store_snapshot_zxid(const struct store *store); /* of the newest valid one; 0: none */
/* Returns whether a snapshot below this zxid, which the log reaches back to, was found damaged, and no later snapshot
 * is left. */
bool store_has_bad_snapshot(const struct store *store, uint64_t before);

/* Returns the zxid of the earliest state that the history can rebuild, or 0 if the log has everything. */
uint64_t store_earliest_zxid(const struct store *store);

/* From now on a purge leaves so many snapshots, 1 at least; while there are fewer, all of the log. */
void store_keep_snapshots(struct store *store, uint32_t count);

struct snapshot_writer;
int snapshot_writer_begin(struct store *store, uint64_t zxid, struct snapshot_writer **writer);
int snapshot_writer_add(struct snapshot_writer *writer, const void *at, size_t len);
/* Makes the writer fail with ERR_INVALID and this text, because the content is wrong. Returns the writer's error. */
int snapshot_writer_refuse(struct snapshot_writer *writer, const char *why);
/* Durable under its name on ERR_OK. Both end the writer. */
int snapshot_writer_commit(struct snapshot_writer *writer);
void snapshot_writer_abort(struct snapshot_writer *writer);
/* In the store's thread, after a commit: takes note of it, purges older snapshots and the log before the oldest one
 * kept. At least one valid restore point always remains. A snapshot from elsewhere, ahead of the log (Zab's SNAP):
 * the log is emptied and goes on after its zxid. Whoever takes one whose history may part from the log's truncates to
 * its zxid first, before snapshot_writer_commit: then it is ahead, or the log holds exactly what leads to it; entries
 * above it would count as having followed. May be repeated after ERR_NO_SPACE. */
int store_snapshot_done(struct store *store, uint64_t zxid);

struct snapshot_reader;
/* The newest snapshot that is whole, as far as is known (checksums are verified while reading; after ERR_CORRUPT open
 * again: the damaged one is passed over then) and that the log reaches back to. before = 0: the newest. ERR_NO_NODE:
 * none, and the log has everything from the start. ERR_CORRUPT: there is no restore point left. */
int snapshot_reader_open(struct store *store, uint64_t before, struct snapshot_reader **reader);
uint64_t snapshot_reader_zxid(const struct snapshot_reader *reader);
uint64_t snapshot_reader_bytes(const struct snapshot_reader *reader);                        /* all, for progress */
int snapshot_reader_next(struct snapshot_reader *reader, void *to, size_t cap, size_t *len); /* *len = 0: the end */
/* Treats the snapshot as damaged, because its content does not load. The store then keeps what an older one needs. */
void snapshot_reader_refuse(struct snapshot_reader *reader);
void snapshot_reader_close(struct snapshot_reader *reader);

/* --- space --- */

uint64_t store_room_bytes(const struct store *store); /* free on the disk; INT64_MAX: not known */
uint64_t store_segment_bytes(const struct store *store);
uint64_t store_segment_number(const struct store *store); /* of the segment that the log is written to */
/* Drops the oldest part of the history: usually one snapshot, and the log up to the next one. Returns false if nothing
 * was dropped. An ERR_IO in here is final, and the next write returns it. */
bool store_drop_history(struct store *store);
/* Drops history, the oldest first, until so many bytes are free. Returns whether they are. */
bool store_make_room(struct store *store, uint64_t bytes);
/* Returns whether a snapshot at this zxid would turn a segment of the log into history. */
bool store_snapshot_frees_log(const struct store *store, uint64_t zxid);
/* Keeps new segments of the log from taking the space for so many bytes of this snapshot, until the writer ends. */
void snapshot_writer_reserve(struct snapshot_writer *writer, uint64_t bytes);
/* Does the same for the next snapshot while no writer is at work, unless that snapshot no longer fits anyway, or
 * would free no segment. A truncation cannot wait for space, and so ends the plan. */
void store_plan_snapshot(struct store *store, uint64_t bytes);

/* How often lack of space or damage has shortened the history since store_open began. */
uint64_t store_history_losses(const struct store *store);
const char *store_history_loss(const struct store *store); /* the cause of the last loss, in one line */

#endif
