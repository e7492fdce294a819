/* internal.h - the store's own structures, shared by its files.
 *
 *   store.c     open, close, the notes it keeps                meta.c      the file `meta`: identity, epochs
 *   segment.c   files of the log, made ahead                   cursor.c    batches and records out of a segment
 *   append.c    append, sync, withdraw: the invariants         truncate.c  voiding parts of the log
 *   recover.c   from the disk's content to a log               reader.c    log_reader
 *   snapshot.c  writer                                         snapshot_read.c  reader, verification
 *   log_index.c where reading begins, what is void             snapshot_list.c  which snapshots there are
 *   purge.c     what is no longer needed                       history.c   what is given up for space, or damaged
 *   salvage.c   the log behind damage                          errors.c    texts, and final failures */
#ifndef PACT_STORE_INTERNAL_H
#define PACT_STORE_INTERNAL_H

#include "replica/store/format.h"
#include "replica/store/store.h"

#include <pthread.h>
#include <stdatomic.h>

enum {
    PARTS_MAX = 2,                 /* segments that one sync may write to */
    BATCH_BYTES = 8 * 1024 * 1024, /* what one sync may write: LIMIT_BATCH_BYTES of small entries, with their heads */
    INDEX_SECTORS = 512,           /* a batch is found by reading at most about this much (256 KiB) before it */
    SCAN_SECTORS = 2048,           /* recovery reads in pieces of 1 MiB, or of one batch if that is larger */
    READ_SECTORS = 256,            /* a log reader in pieces of 128 KiB: there may be many of them */
    TEXT_BYTES = 384,
    SEGMENT_SECTORS_MIN = 8,
    SEGMENT_SECTORS_MAX = 1 << 22, /* 2 GiB */
};

#define META_NAME    "meta"
#define META_TMP     "meta.tmp"
#define SEGMENT_TMP  "log.tmp"
#define SNAPSHOT_TMP "snapshot.tmp"

/* A place in a segment where a batch begins. */
struct index_point {
    uint64_t sector, batch;
    uint64_t after;          /* last zxid before it */
    uint64_t entries, bytes; /* store->entries, store->bytes before it */
};

struct segment {
    uint64_t number;  /* from 1, without gaps */
    uint64_t sectors; /* of the file, its page included */
    uint64_t end;     /* sectors in use and durable, the page included: 1 if there is no batch yet */
    uint64_t after;   /* last zxid before the segment, once it has a batch */
    struct index_point *points;
    size_t point_count;
    struct disk_file *file; /* open for writing: the tail, and the one after it; else NULL */
};

/* One batch in the making. */
struct part {
    size_t segment; /* index of it */
    uint64_t from;  /* first sector there */
    size_t at;      /* where its first sector is in store->buffer, bytes */
    size_t used;    /* bytes of its stream */
    uint64_t after; /* zxid before its first entry */
    uint64_t entries;
};

/* Sectors on their way to the disk. The writing thread needs nothing else of the store. */
struct transfer {
    struct disk_file *file;
    uint64_t number, from, count; /* the segment, and the sectors in it */
    const uint8_t *sectors;
    int write_rc, sync_rc; /* 0 or -errno */
};

/* An entry that was appended during a sync. */
struct held_entry {
    struct held_entry *prev, *next;
    uint64_t zxid;
    size_t len;
    uint8_t bytes[];
};

struct sync_job {
    struct transfer transfers[PARTS_MAX];
    size_t count;            /* 0: no sync is under way */
    uint64_t zxid;           /* the last entry that it writes */
    struct held_entry *held; /* a utlist; owned */
    size_t held_bytes;
};

/* A record that makes earlier ones void. */
struct mark {
    uint64_t batch; /* it is in; earlier batches are concerned */
    uint64_t zxid;  /* entries above it are void … */
    bool restart;   /* … or all */
};

enum snapshot_state {
    SNAPSHOT_UNREAD, /* Only its pages have been checked. */
    SNAPSHOT_WHOLE,  /* This process has read all of it. */
    SNAPSHOT_BAD,    /* It was found damaged, and is no restore point. */
};

struct snapshot {
    uint64_t zxid;
    enum snapshot_state state;
};

/* A sector of the log. Sector 0 is the segment's page. */
struct log_place {
    uint64_t number, sector;
};

/* The numbers of the segments in the data directory, ascending. There may be gaps. */
struct segment_numbers {
    const uint64_t *list;
    size_t count;
};

/* Makes the next segment while the present one fills, in a thread of its own if asked for. */
struct preparer {
    pthread_t thread;
    bool running, stop, wanted;
    bool making; /* The thread works on the disk, without the lock: who needs the segment waits for `change`. */
    pthread_mutex_t lock; /* Each sync takes it. */
    pthread_cond_t change;
    uint64_t number; /* of the segment to make */
    struct segment spare;
    bool have;
};

struct store {
    struct disk disk;
    uint64_t segment_sectors;
    uint32_t snapshots_kept;
    uint8_t identity[STORE_IDENTITY_BYTES];
    struct epochs epochs;
    struct member_ids member_ids;
    struct start_notes start_notes;

    bool dead;               /* a write or a sync failed: nothing is written any more */
    atomic_bool writer_dead; /* the same, of a snapshot writer */
    char text[TEXT_BYTES], notice[TEXT_BYTES], writer_text[TEXT_BYTES];

    struct segment *segments;
    size_t segment_count, segment_room;
    size_t tail; /* index of the segment that the last batch is in */
    struct preparer preparer;

    uint64_t base;           /* the log has every entry above this zxid */
    uint64_t last;           /* newest durable entry, or base */
    uint64_t appended;       /* newest entry, durable or not, or base */
    uint64_t next_batch;     /* number of the next one */
    uint64_t entries, bytes; /* durable in all, since an arbitrary origin: entries, and bytes of sectors */
    struct mark *marks;
    size_t mark_count, mark_room;

    uint8_t *buffer; /* the sectors of the parts, aligned */
    size_t buffer_bytes;
    struct part parts[PARTS_MAX];
    size_t part_count;
    struct sync_job job;
    bool scrub; /* the parts were withdrawn, but the disk may still show some of their sectors */

    struct snapshot *snapshots; /* by zxid, ascending */
    size_t snapshot_count, snapshot_room;
    uint64_t since_entries, since_bytes; /* store->entries and ->bytes at the newest snapshot's zxid */
    atomic_bool writing;                 /* a snapshot writer is at work */
    _Atomic uint64_t reserved_bytes;     /* what that writer has yet to write, and new segments must leave free */
    _Atomic uint64_t planned_bytes;      /* store_plan_snapshot */

    uint64_t losses; /* store_history_losses */
    char loss_text[TEXT_BYTES];
};

/* --- errors.c --- */

/* Sets the text and returns the code. */
int store_fail(struct store *store, int code, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* The disk answered rc (-errno) when `format` was done to `name`: the text, and ERR_NO_SPACE or ERR_IO. */
int disk_error(char *text, int64_t rc, const char *name, const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Makes an ERR_IO of the writing side final: from then on store_alive refuses. Returns the code. */
int store_final(struct store *store, int code);
int store_alive(struct store *store); /* ERR_OK, or ERR_IO after a final error */
/* What recovery did that the operator should know; the first note stays. */
void store_note(struct store *store, const char *format, ...) __attribute__((format(printf, 2, 3)));
void history_lost(struct store *store, const char *cause); /* counts a loss; `cause` may be store->text */

/* --- meta.c --- */

int meta_load(struct store *store, bool *found, bool *begun); /* found, but not begun: creation was interrupted */
int meta_save(struct store *store, bool begun, struct epochs epochs);
void identity_make(uint8_t *identity);

/* --- segment.c --- */

/* Adds an existing one to the list. Its page is checked if from.sector is 0. */
int segment_load(struct store *store, struct log_place from);
void segments_forget(struct store *store); /* empties the list */
int segment_add_next(struct store *store); /* one more after the last of the list: the spare, or a new one */
int segment_open(struct store *store, struct segment *segment); /* for writing, if it isn't */
void segment_close(struct store *store, struct segment *segment);
void segment_free(struct segment *segment);
struct segment *segment_find(struct store *store, uint64_t number); /* NULL: not there */
void segment_index(struct segment *segment, const struct index_point *point);
int preparer_start(struct store *store, bool helper);
void preparer_wake(struct store *store); /* after the tail moved */
void preparer_stop(struct store *store);
/* Reads the page at offset. ERR_OK, ERR_IO, or ERR_CORRUPT if it is shorter. */
int page_read(const struct store *store, struct disk_file *file, const char *name, uint64_t offset, uint8_t *page,
              char *text);

/* --- cursor.c --- */

struct cursor {
    struct store *store;
    struct disk_file *file;
    uint64_t number, seed; /* of the segment */
    uint64_t limit;        /* sectors it may read */
    uint64_t sector;       /* where the next batch begins */
    uint64_t batch;        /* number of the next batch; 0: any */
    uint8_t *chunk;        /* sectors chunk_from … of the file */
    uint64_t chunk_from, chunk_count;
    size_t chunk_sectors, chunk_room; /* read at once, at least; what there is memory for */
    uint8_t *stream;                  /* of the current batch, in the chunk */
    size_t stream_len, stream_at;
    uint64_t batch_sector; /* where the current batch begins */
    struct stamp stamp;    /* of the current batch's first sector */
    uint64_t bad_sector;   /* where cursor_corrupt last found damage */
};

enum batch_state { BATCH_WHOLE, BATCH_NONE /* its first sector was never written, or the limit */, BATCH_TORN };

uint8_t *sectors_alloc(size_t sectors); /* aligned memory; asserted */
void cursor_init(struct cursor *cursor, struct store *store, size_t chunk_sectors);
/* Goes to a place where a batch begins. */
int cursor_seek(struct cursor *cursor, uint64_t number, uint64_t limit, uint64_t sector, uint64_t batch);
/* Loads and verifies the next batch. */
int cursor_batch(struct cursor *cursor, enum batch_state *state);
/* The next record of the batch, borrowed; kind RECORD_PADDING at its end. */
int cursor_record(struct cursor *cursor, struct record *record);
/* Makes `count` sectors from `sector` on available; *at borrows. */
int cursor_sectors(struct cursor *cursor, uint64_t sector, uint64_t count, uint8_t **at);
int cursor_corrupt(struct cursor *cursor, uint64_t sector, const char *why);
void cursor_close(struct cursor *cursor);

/* --- append.c --- */

void log_discard(struct store *store); /* forgets what was appended and not synced */

/* Writes a record of another kind, alone in its batch, durably. restart: at the start of a new segment. */
int log_write_mark(struct store *store, const struct record *record);
/* Writes and syncs sectors that begin at `from`; a failure is final unless the disk is full. */
int sectors_write(struct store *store, struct segment *segment, uint64_t from, const uint8_t *sectors, uint64_t count);
int sectors_write_zeros(struct store *store, struct segment *segment, uint64_t from, uint64_t count);

/* --- truncate.c --- */

/* Notes that the record in that batch voids what is before it. */
void log_truncated(struct store *store, uint64_t batch, uint64_t zxid);
void log_restarted(struct store *store, uint64_t batch, uint64_t zxid);
int log_restart(struct store *store, uint64_t zxid);

/* --- log_index.c --- */

bool entry_void(const struct store *store, uint64_t batch, uint64_t zxid);
/* The last point of the log from which on all entries above `after` are found; NULL: it has no batch. */
const struct index_point *log_point(struct store *store, uint64_t after, struct segment **segment);

/* --- recover.c --- */

/* How far a scan of the log came. */
struct scan {
    bool begun;                       /* It has read a whole batch, so store->base and store->last are valid. */
    struct log_place stop;            /* After an error: the segment that it was in, and the last sector to skip. */
    uint64_t last_sector, last_count; /* the last whole batch; 0: none */
    size_t last_segment;              /* index */
    size_t cut_segment;               /* what remains of a torn batch */
    uint64_t cut_from, cut_count;     /* sectors; 0: none */
};

/* Reads the log from a place on, as if it began there, in place of what an earlier scan has read. It writes nothing. */
int log_scan(struct store *store, struct segment_numbers numbers, struct log_place from, struct scan *scan);
/* After a scan without an error: cuts a torn tail, and makes the log durable. */
int log_settle(struct store *store, const struct scan *scan);

/* --- salvage.c --- */

/* Scans and settles the log. The snapshots must be in the list. */
int log_recover(struct store *store, struct segment_numbers numbers);

/* --- history.c --- */

/* Returns whether a call that ended with `code` is worth another try, because history has made room for it. */
bool history_yields(struct store *store, int code);
/* Drops the history up to and including a segment that store->text calls damaged. False: a start needs the segment. */
bool history_drop_segment(struct store *store, uint64_t number);

/* --- snapshot.c, snapshot_list.c, snapshot_read.c, purge.c --- */

int snapshot_load(struct store *store, uint64_t zxid); /* adds an existing one to the list; the newest first */
void snapshot_add(struct store *store, uint64_t zxid, enum snapshot_state state);
void snapshot_whole(struct store *store, uint64_t zxid);                      /* all of it has been read */
void snapshot_bad(struct store *store, uint64_t zxid);                        /* damaged, as store->text says */
struct snapshot *snapshot_newest(const struct store *store, uint64_t before); /* not bad, not below base; NULL: none */
void snapshot_count_from(struct store *store);                                /* sets since_entries, since_bytes */
/* Reads all of a snapshot file and checks it. text: TEXT_BYTES. */
int snapshot_verify(const struct store *store, const char *name, uint64_t zxid, char *text);
int snapshot_none_left(struct store *store); /* NO_NODE, or CORRUPT if the log needs one; sets the text */
/* Sets *zxid to the newest snapshot that is whole, or to 0. It reads those that have not been read yet. */
int snapshot_newest_whole(struct store *store, uint64_t *zxid);
int store_purge(struct store *store);
int purge_before(struct store *store, uint64_t oldest); /* removes what the snapshots from that zxid on do not need */
int purge_segment_file(struct store *store, uint64_t number); /* after all earlier removals are durable */

#endif
