/* zab_shell.h - an ensemble of real Zab cores, each with a model of its disk and of replica/runtime around it.
 *
 * The shell carries out the cores' actions and judges the result. The shell has no guard that the runtime lacks: a disk
 * changes only where a core asks for the change. A driver owns the network, and decides what happens next. zab_tale.h
 * drives the shell by a clock and a seed, and tests/search drives the shell through every schedule.
 *
 * These properties are checked at every step. `wrong` has the first violation, and begins with the property's name.
 *   Agreement     All replicas apply the same entries in the same order, also after restarts.
 *   Majority      An entry is first applied when a majority of the voters has that entry on disk.
 *   Durability    A leader has all that was applied in earlier epochs. No snapshot removes such an entry from a log.
 *   Leadership    An epoch has at most one leader.
 *   Synchronised  A replica serves only when it has applied all that was committed in earlier epochs.
 *   Log           A log grows only at its end, and not on a full disk. No applied entry is cut.
 *   List          A replica takes only a committed list of voters for committed.
 *   Sync          The answer to a sync is committed, and is not behind what was applied anywhere at the question.
 *   Lease         No leader confirms a question from after the start of a later epoch.
 *   Fatal         No core ends. */
#ifndef PACT_TEST_ZAB_SHELL_H
#define PACT_TEST_ZAB_SHELL_H

#include <stdio.h>

#include "tests/support/zab_logs.h"

enum { SHELL_QUERIES = 8, SHELL_EPOCHS = 4096, SHELL_TEXT_BYTES = 256 };

#define FOR_IDS(shell, id) for (uint32_t id = 1; id <= (shell)->members; id++)

enum packet_kind {
    PACKET_ZAB,
    PACKET_CHUNK,
    PACKET_SNAPSHOT_END,
    PACKET_QUESTION, /* A follower forwards a client's sync. */
    PACKET_LINK_UP,  /* The last two never leave a replica. The network reports the state of a link with them. */
    PACKET_LINK_DOWN,
};

struct shell_packet {
    enum packet_kind kind;
    /* ZAB_ENTRIES carries the end of this log, and a snapshot all of it. A question has what was applied anywhere when
     * the client asked. PACKET_LINK_UP has the number of the sender's data directory here. */
    uint32_t log;
    struct zab_message message;
};

/* The fields of the next three structs that hold a part of the log are numbers of zab_logs.h. */
struct shell_disk {
    struct zab_epochs epochs;
    uint32_t number; /* A disk that replaces a lost one has the next number. */
    uint32_t log;    /* includes the entries that are not synced */
    uint32_t durable, snapshot, purged;
    uint32_t lost;                    /* what was durable on the disk before this one */
    uint64_t restored, least_to_lead; /* as in struct zab_options */
};

enum feed_state { FEED_OFF, FEED_SNAPSHOT_DUE, FEED_SNAPSHOT_BEGUN, FEED_ENTRIES };
enum query_state { QUERY_FREE, QUERY_AWAITS_PONGS, QUERY_AWAITS_COMMIT };

struct shell_query {
    enum query_state state;
    uint32_t applied, newest_epoch; /* anywhere, at the question */
    uint64_t answer;
};

struct shell_memory {
    uint32_t applied;
    uint32_t loaded; /* A replica that starts loads its whole log, before it knows how much is committed. */
    struct {
        enum feed_state state;
        uint32_t sent;
    } feeds[SHELL_IDS];
    struct {
        uint32_t peer, received;
        uint64_t zxid;
    } install;
    struct shell_query queries[SHELL_QUERIES];
    uint8_t peer_disks[SHELL_IDS]; /* as each peer has said in its greeting */
    bool is_full;
};

struct shell_node {
    uint32_t id;
    struct zab *zab; /* NULL: the replica is off */
    struct shell_disk disk;
    struct shell_memory memory;
    bool stalls;
    uint8_t unnamed; /* The core has sent ZAB_FOLLOWER_NEW for these peers. The driver clears the set. */
    /* The power goes before the next action of this kind, or before so many more actions. 0: it does not. */
    enum zab_action_kind trap;
    uint32_t trap_count;
    const struct shell_packet *in_hand; /* ZAB_APPEND takes from this packet. */
    struct zab_event queued;            /* An action has caused this event; kind 0: none */
};

struct shell;

struct shell_network {
    void (*send)(struct shell *shell, uint32_t from, uint32_t to, const struct shell_packet *packet);
    void (*drop)(struct shell *shell, uint32_t from, uint32_t peer); /* Replica `from` resets that link. */
    void (*crash)(struct shell *shell, uint32_t id);                 /* A trap has sprung. */
};

/* A test shows by these counts that its runs have reached the cases that the test is for. */
enum shell_count {
    COUNT_LEADERS,
    COUNT_COMMITS,
    COUNT_EARLY,   /* A follower was the first to apply an entry. */
    COUNT_STALLED, /* A replica has applied an entry before its own sync. */
    COUNT_CHANGES, /* of the voters */
    COUNT_TRUNCATIONS,
    COUNT_SNAPSHOTS,
    COUNT_CRASHES,
    COUNT_WITHDRAWALS,
    COUNT_NAMED,
    COUNT_SYNCS,
    COUNTS,
};

/* What the checks remember of the whole run. */
struct shell_past {
    uint32_t applied; /* the log of all entries that any replica has applied */
    uint32_t newest_epoch;
    uint8_t leaders[SHELL_EPOCHS]; /* by epoch; only those up to newest_epoch are valid */
};

struct shell {
    const struct shell_network *network;
    uint32_t members;
    uint64_t now_ms;
    struct shell_node nodes[SHELL_IDS];
    struct logs logs;
    struct shell_past past;

    /* These are as in struct zab_options, for the replicas that start from now on. */
    uint32_t silence_ms, counter_last;
    bool joins; /* holds only for a replica without a vote */

    uint64_t counts[COUNTS];
    char wrong[SHELL_TEXT_BYTES];
    FILE *trace; /* NULL: none */
    bool traces_messages;
};

/* Begins with empty disks, and with all replicas off. The founders vote until a list is logged. */
void shell_init(struct shell *shell, const struct shell_network *network, uint32_t members, uint8_t founders);
void shell_free(struct shell *shell);

/* --- what happens to a replica. Each function carries out all actions that follow --- */

/* The core is told of the log after `known`, which is the disk's `snapshot` or its `purged`. */
void shell_start(struct shell *shell, struct shell_node *node, uint32_t known, uint64_t seed);
/* The log keeps `kept`, which includes at least the durable entries. The driver ends the links. */
void shell_power_off(struct shell *shell, struct shell_node *node, uint32_t kept);
void shell_replace_disk(struct shell_node *node); /* The replica must be off. */
void shell_step(struct shell *shell, struct shell_node *node, struct zab_event event);
/* Carries out and frees the actions that a driver has got from the core without a step. */
void shell_carry_out(struct shell *shell, struct shell_node *node, struct zab_update *update);
void shell_receive(struct shell *shell, struct shell_node *node, uint32_t from, const struct shell_packet *packet);
void shell_synced(struct shell *shell, struct shell_node *node, uint32_t log, bool commits_early);
void shell_stall(struct shell_node *node, bool stalls);
void shell_fill_disk(struct shell *shell, struct shell_node *node); /* The entries that are not synced are withdrawn. */
void shell_free_disk(struct shell *shell, struct shell_node *node);
bool shell_can_snapshot(const struct shell *shell, const struct shell_node *node);
/* Writes a snapshot of the applied entries, and purges the log up to `purged`. */
void shell_snapshot(struct shell *shell, struct shell_node *node, uint32_t purged);

/* --- zab_shell_leader.c: what the runtime does for a leader --- */

bool shell_leads(const struct shell_node *node); /* in ZAB_BROADCAST */
/* Returns the error of zab_propose. The content's zxid and proposer are filled in. */
int shell_propose(struct shell *shell, struct shell_node *node, struct logs_content content);
bool shell_can_feed(const struct shell_node *node, uint32_t peer);
/* Sends the beginning or the end of a snapshot, or one message with at most so many entries. */
void shell_feed(struct shell *shell, struct shell_node *node, uint32_t peer, uint32_t most);
/* A client of this replica asks for a sync, or for the confirmation of its lease. */
void shell_ask(struct shell *shell, struct shell_node *node);
/* Returns whether the leader may log the data directory of that follower, and needs to. */
bool shell_can_name(const struct shell *shell, const struct shell_node *node, uint32_t peer);
void shell_name(struct shell *shell, struct shell_node *node, uint32_t peer);
/* Returns whether a replica without a vote has applied the entry that names its disk. */
bool shell_sees_own_name(const struct shell *shell, const struct shell_node *node);
void shell_take_vote(struct shell *shell, struct shell_node *node); /* Such a replica tells its core. */

/* --- zab_shell_trace.c --- */

void shell_note(struct shell *shell, uint32_t id, const char *format, ...) __attribute__((format(printf, 3, 4)));
void shell_wrong(struct shell *shell, const char *format, ...) __attribute__((format(printf, 2, 3)));
void shell_print(const struct shell *shell, FILE *to); /* one line for each replica */
const char *shell_count_name(enum shell_count count);

#endif
