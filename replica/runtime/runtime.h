/* runtime.h - what the parts of the replica's runtime share. Only files of replica/runtime include it.
 *
 * One turn of the loop: receive what arrived from peers (peers.c) and mounts (messages.c), give each request its place
 * and append it (pipeline.c), send it to the followers (follower.c), sync once, apply what is committed, stream to the
 * mounts (attach.c). What Zab (replica/zab) is told waits in `events`; ensemble.c hands it over, and carries out what
 * Zab asks for. The parts run in the loop's thread; only the writing of snapshots (checkpoint.c) does not.
 *
 *  1. Nothing is applied, streamed to mounts or answered before it is committed, and durable here.
 *  2. `recent` holds every entry that is appended and not yet applied, but for those that pipeline.c reads from the
 * log.
 *  3. A stream has no gap: it sends what follows `position` and nothing else.
 *  4. A link may go down inside any send: after one, attachment->peer must be looked at again.
 *  5. Only while it `serves` (leads or follows in Zab's broadcast phase) does a replica answer mounts. */
#ifndef PACT_RUNTIME_H
#define PACT_RUNTIME_H

#include <uv.h>

#include "proto/codec.h"
#include "proto/figures.h"
#include "proto/peer.h"
#include "replica/net/clock.h"
#include "replica/net/mesh.h"
#include "replica/net/port.h"
#include "replica/runtime/clocks_state.h"
#include "replica/runtime/holds.h"
#include "replica/runtime/recent.h"
#include "replica/runtime/report.h"
#include "replica/runtime/session_table.h"
#include "replica/runtime/slow.h"
#include "replica/runtime/stream.h"
#include "replica/state/membership.h"
#include "replica/state/state.h"
#include "replica/store/store.h"
#include "replica/zab/zab.h"

enum {
    TICK_MS = 100,         /* the pace of expiry, TTL, containers and checkpoints */
    FULL_RETRY_MS = 2000,  /* a full disk is tried again this often */
    RECEIVE_BUDGET = 1024, /* frames received in one turn */
    APPLY_BUDGET_MS = 10,  /* a turn applies, and streams, so long: pings (ZAB_PING_MS) must be answered meanwhile */
    TURNED_AWAY_MS = 1000, /* failed handshakes are reported this often */
    SNAPSHOT_STALL_MS = 30000,        /* a mount that takes nothing of its snapshot this long is dropped */
    ZAB_EVENTS = MESH_PEERS_MAX + 16, /* that wait, at most */
    MEMBERS_MAX = MESH_PEERS_MAX + 1, /* this replica, and all to whom it has links */
    ALONE_MS = 500,                   /* without a leader this long, the mounts are sent to another replica */
    COMPARE_MARKS = 8192, /* a power of two: how many entries a follower may be behind and still be compared */
};

/* FRESH ──ATTACH──► ASKING ──level with the leader──► ATTACHED ──DETACH──► DETACHING ──session closed──► CLOSING
 *                     └─new session─► CREATING ──session created──► ATTACHED
 * CLOSING: what is queued is still sent, nothing more is heard. The link may go down in any of them. */
enum attachment_state { FRESH, ASKING, CREATING, ATTACHED, DETACHING, CLOSING };

/* A mount (or pactctl) on its link. */
struct attachment {
    struct attachment *prev, *next;
    struct replica *replica;
    struct peer *peer; /* NULL once down; freed at the end of the turn */
    enum attachment_state state;
    uint64_t key;                /* the link was made with: its name … */
    uint64_t principal;          /* … and whose it is (replica/state/principal.h) */
    bool judged;                 /* as ATTACHED said */
    uint64_t session;            /* 0: an observer */
    struct message_attach asked; /* ASKING, CREATING: what it said; asked.host borrows from `host` */
    char host[LIMIT_HOST_BYTES];
    uint64_t level_zxid; /* ASKING: to be applied before it is answered; 0: not known yet */
    uint64_t applied;    /* by the mount, as its last heartbeat said */
    struct stream stream;
    struct holder *holder;     /* of a view: what it holds; NULL: it is sent everything, by `stream` */
    uint64_t due_zxid;         /* of a view: the position that it waits for */
    bool rests;                /* it is among replica->resting */
    bool reads;                /* it is a view's, which there is no leader for: it can only read */
    struct past *past;         /* it is to get an older state, which is being built; or whose snapshot is sent */
    struct inquiry *inquiries; /* a utlist: inquiries.h */
};

/* Records whether a member's state equals the leader's (compare.h). */
enum compared { COMPARED_NOT, COMPARED_SAME, COMPARED_OTHER };

struct compare_marks { /* the digest after each of the newest entries */
    struct {
        uint64_t zxid, digest;
    } ring[COMPARE_MARKS];
    size_t next;
};

/* Holds the queries that only the leader can answer (leader_query.h). */
struct leader_queries {
    struct leader_query *list; /* a utlist */
    size_t count;
    uint64_t last_token;
    bool fresh; /* some are not asked yet */
    uint64_t last_ticket;
    bool ticket_open; /* more may ask under it */
};

/* What a member last reported about itself on its present link. */
struct own_report {
    uint64_t at_ms; /* 0: nothing */
    uint64_t zxid;
    char role[16];
};

/* What a member said of itself in its last greeting (struct peer_hello). */
struct member_said {
    uint8_t cluster[CLUSTER_ID_BYTES];
    uint64_t list_zxid, last_zxid;
    struct member_place place; /* by its own command line */
    bool adopts, recovers;
};

/* Another member of the ensemble. */
struct member {
    uint32_t id;
    struct mesh *mesh;
    char *address;       /* as `status` calls it */
    char *peer_address;  /* where the link goes */
    uint64_t leaving_ms; /* since when it is not in the list, or not there; 0: it is */
    uint64_t tried_ms;   /* since when it has not answered at this address; 0: since the start */
    struct member_said said;
    bool up;      /* the link */
    bool greeted; /* it said HELLO and fits: Zab knows of it */
    int refused;  /* why it does not fit, as last reported; 0: it does */
    bool full;    /* its disk is, as it said last */
    uint8_t identity[REPLICA_IDENTITY_BYTES];
    uint32_t state_version_max;
    uint32_t clients_version; /* as in struct message_member, and as it said last */
    uint64_t tree_room_bytes; /* the same */
    uint64_t applied;         /* zxid, lag and role, as the leader last told */
    int64_t lag;              /* -1: not known */
    char role[16];            /* empty: not told in this term */
    struct own_report report;
    uint64_t heard_ms;      /* when its last message came */
    enum compared compared; /* its state with this leader's, since the link came up … */
    uint64_t compared_zxid; /* … lately at this zxid; if it is another one: first at this zxid */
    struct stream stream;   /* this replica feeds it */
};

/* A snapshot from the leader on its way to disk and into memory. */
struct install {
    uint32_t peer; /* from whom; 0: none is coming */
    uint64_t zxid; /* as announced */
    struct snapshot_loader *loader;
    struct snapshot_writer *writer;
};

/* A snapshot of the state on its way to disk. */
struct checkpoint {
    struct snapshot_cursor *cursor; /* NULL: none under way */
    struct snapshot_writer *writer;
    uint8_t *slice;
    size_t slice_len; /* 0: the end, commit */
    int code;
    bool working; /* the worker has the writer and the slice */
    bool stopping;
    bool none_at_end;
    uint64_t every_entries; /* log since the last one that calls for the next */
    uint64_t begun_ms, not_before_ms;
    struct retention *retention; /* NULL: no more is kept than a start needs */
    uv_work_t work;
};

/* This replica's memory, and what the log has said about the limit of the tree (tree_room.h). */
struct tree_room {
    struct memory_watch *watch; /* NULL: this replica does not know its memory */
    uint64_t memory_bytes;      /* that the process may use; 0: not known */
    uint64_t own_bytes;         /* the largest tree that fits into that memory; 0: not known */
    uint64_t reported_bytes;    /* own_bytes as the log has told it */
    uint64_t proposed_zxid;     /* the default that this replica proposed last is at or before this entry */
    uint64_t refusals;          /* entries that ended with ERR_TREE_FULL … */
    uint64_t refusal_due_ms;    /* … and when the log may tell of the next */
    bool nearly_full;           /* the log has said so */
    bool outgrown;              /* the log has said that the tree or its limit exceeds own_bytes */
};

struct replica {
    uint32_t id;
    char *member_address;
    char *ensemble;             /* all members, as on the command line, in order of id */
    uint32_t state_version_max; /* this replica applies */
    uint32_t silence_ms;        /* a member that has been silent this long is down */
    void (*ready)(void *arg, uint16_t port);
    void *ready_arg;

    struct disk disk;
    struct store *store;
    struct state *state;
    struct recent recent;
    struct session_table session_table;
    struct checkpoint checkpoint;
    struct clocks clocks;
    struct tree_room tree_room;
    struct port *port;
    struct attachment *attachments; /* a utlist: who may be owed something */
    struct attachment *resting;     /* and views that are owed nothing: a turn does not look at them */
    struct zk *zk;                  /* ZooKeeper's clients; NULL: they are not served */
    bool zk_is_told;                /* events of the newest entry are still being sent: the next waits */
    bool clients_resend;     /* a number of one of them is missing: they are to send again what is not answered */
    struct holds *holds;     /* what the views hold … */
    struct changes changes;  /* of the entry in hand, for them and for `zk` */
    struct removed *removed; /* where znodes were (removed.h); NULL: nothing is known */
    size_t cursors;          /* snapshots being sent */
    char *data_directory;    /* for the scratch file of the past */
    bool has_past;           /* an older state is built or sent (past.h) */
    struct stream_cache mount_cache, follower_cache;

    struct zab *zab;
    struct zab_update update;
    struct zab_event events[ZAB_EVENTS]; /* that it is to be told, in order */
    size_t event_count;
    struct mesh *mesh;                      /* NULL: alone */
    struct member *members[MESH_PEERS_MAX]; /* owned */
    size_t member_count;                    /* of the others */
    char *peer_listen;                      /* the mesh listens there, … */
    struct link_keys keys;                  /* … with these keys, … */
    char *key_file;                         /* … which are of this file; NULL: they stay as they are */
    struct membership before;               /* the last change of the list found in the log: from this one */
    uint64_t followed_zxid;                 /* the list that the links are by */
    uint64_t proposed_zxid;                 /* the last list that this leader has logged */
    uint64_t confirmed_zxid;                /* the list that this leader has confirmed; 0: none */
    bool mesh_failed;                       /* that was reported */
    struct roster *roster;                  /* how it finds its ensemble (members.h); owned */
    bool serving;                           /* leads or follows */
    int64_t lag;                            /* of this replica, as the leader last told; -1: not known */
    uint64_t back_until_ms;                 /* it stands back until then at most; 0: it does not */
    uint64_t alone_ms;                      /* not serving: since when */
    uint64_t led_ms;                        /* since when it leads, if it does */
    char notice[512];                       /* why nobody can lead, at the last look; or empty */
    bool noticed;                           /* it was the same at the one before */
    uint32_t raising;                       /* the state version proposed last, in this term; 0: none */
    uint32_t agreed;                        /* the state version that all members and clients know; 0: not known … */
    uint64_t agreed_ms;                     /* … and since when it is this one */
    bool taking_over;                       /* it leads, and has yet to apply what was in the log before */
    bool turned_down; /* requests came for which it was too early: the mounts are to send them again */
    struct leader_queries leader_queries;
    struct compare_marks marks;
    struct install install;
    const struct peer_entries *entries_in_hand; /* ZAB_APPEND takes from these */

    size_t pending_bytes;    /* appended and not synced */
    uint64_t apply_until_ms; /* this turn's time for applying ends */
    bool full;               /* no space on disk: nothing is accepted */
    bool told_full;          /* the others know */
    bool told_clients;       /* the others know of clients that are older than this replica */
    uint64_t retry_ms;       /* full: when to try again */
    uint64_t started_ms;     /* for the uptime */
    uint64_t elections;      /* how often it has begun to serve */
    struct histogram writes, syncs, applies;
    struct slow slow_writes, slow_syncs;
    struct http *http;       /* NULL: no port for monitoring */
    uint64_t due_ms;         /* of the last look for TTLs that ran out */
    uint64_t turned_away_ms; /* when a failed handshake was last reported */
    uint64_t denied;         /* requests and links that principals, or ACL lists, did not allow … */
    uint64_t denied_ms;      /* … and when one was last reported */
    bool principals_changed; /* a principal may have lost all its rights */
    uint32_t unlisted;       /* a replica that is no member here, as last reported; 0: none */
    int failure;             /* what replica_run returns */

    struct arena *arena;         /* of the message in hand */
    struct arena *request_arena; /* of the request or entry in hand */
    struct buffer encoded;       /* the message being sent */
    struct buffer entry;         /* the entry being appended */
    uint8_t *scratch;            /* STREAM_SCRATCH_BYTES, for the stream in hand */

    void (*turn)(struct replica *replica); /* of the loop */
    /* Runs when an attachment leaves, and drops all that it waits for or is owed. */
    void (*left)(struct replica *replica, struct attachment *attachment);
    /* After each apply. */
    void (*applied)(struct replica *replica, const struct entry *entry, const struct result *result);
    uv_loop_t loop;
    uv_poll_t poll, mesh_poll;
    uv_timer_t due_timer, tick_timer;
    uv_fs_poll_t key_poll;
    uv_idle_t more; /* active: another turn at once */
    uv_async_t stop;
    bool disk_open, polling, mesh_polling;
};

/* --- runtime.c: for every part --- */

struct zab_clocks clocks(void);

/* Schedules a turn for due_ms (as clock_ms counts); 0 means as soon as possible. */
void replica_wake(struct replica *replica, uint64_t due_ms);
/* Runs a turn whenever fd is readable. Sets *polling to show that `poll` belongs to the loop and must be closed. */
void replica_watch(struct replica *replica, uv_poll_t *poll, int fd, bool *polling);

/* The replica cannot go on: logs it and ends replica_run with this code. */
void replica_fail(struct replica *replica, int code, const char *what);
/* Works like replica_fail, for a failure that the store's error does not explain. */
void replica_give_up(struct replica *replica, int code, const char *why);

/* Counts a denied request or link. Reports are rate-limited, so that a client cannot flood the log. `who` names the
 * client in the report. */
void replica_denied(struct replica *replica, const char *who, const char *what);

bool replica_leads(const struct replica *replica);
/* Returns whether the whole tree is committed, so that clients may read it and a snapshot may hold it. After a start
 * it includes the end of the log, which may not be. */
bool replica_is_committed(const struct replica *replica);
/* Returns whether this replica has had no leader for so long that mounts should try another one. */
bool replica_is_alone(const struct replica *replica, uint64_t now_ms);
/* Returns false if the entry sets a state version that this replica does not know. Applying it would fork the
 * history. */
bool replica_knows(const struct replica *replica, const struct entry *entry);
/* Queues an event for Zab. The next ensemble_run delivers it and fills in now_ms. */
void replica_tell_zab(struct replica *replica, const struct zab_event *event);

/* --- peers_send.c: to the other members. Errors show as the link going down --- */

struct member *peers_find(struct replica *replica, uint32_t id); /* NULL: not a member */
void peers_send(struct replica *replica, uint32_t id, const struct peer_message *message);
void peers_send_encoded(struct replica *replica, const struct member *member, const struct buffer *message);
/* Forwards a request to the leader. Returns ERR_NO_QUORUM if no leader is known. The requests of one turn leave
 * together, at peers_flush: sent one by one, the first would start a sync that the others have to wait for. */
int peers_forward(struct replica *replica, const struct peer_forward *forward);
void peers_flush(struct replica *replica);

/* --- others without a header of their own --- */

/* start.c: loads the snapshot and the log, and starts Zab with that history. On error, `text` says what is wrong. */
int start_load(struct replica *replica, char *text, size_t text_len);
/* Does what start_load does in a replica that has no leader, after its disk or its list of voters was changed. */
int start_again(struct replica *replica, char *text, size_t text_len);
/* Ends all that reads the state, which is about to be replaced. */
void start_let_go(struct replica *replica);
/* Resets what depends on the state, after the state was replaced. */
void start_over(struct replica *replica);
/* Reloads the state from disk after applied entries were cut from the log. Ends the replica if that fails. */
void start_reload(struct replica *replica);

/* checkpoint.c */
void checkpoint_tick(struct replica *replica, uint64_t now_ms);
void checkpoint_stop(struct replica *replica); /* waits for the worker, gives up what is under way */
/* Writes a snapshot at a clean shutdown, after serving has stopped, so that the next start need not replay a long log.
 * A failure is reported, and loses only that snapshot. */
void checkpoint_last(struct replica *replica);
/* Writes all of a cursor to the store as a snapshot, in one go, and calls store_snapshot_done. */
int checkpoint_write(struct store *store, struct snapshot_cursor *cursor);

/* due.c: proposes the deletion of what TTLs and empty containers make due. */
void due_run(struct replica *replica, uint64_t now_ms);
/* Proposes the close of each session that was silent for its timeout. */
void due_expire(struct replica *replica);
/* Proposes the next deletions for a session that owned too much to end in one entry, and at last its close. */
void due_sweep(struct replica *replica);

/* status.c: fills in the answer to STATUS, which borrows from the replica and from `members` (MEMBERS_MAX elements). */
void status_fill(const struct replica *replica, struct message_member *members, struct message *message);
/* members_notice.c: periodically finds out why no leader can be elected, and reports it once. `alone` means that there
 * has been no leader for a while. */
void status_look(struct replica *replica, bool alone);

#endif
