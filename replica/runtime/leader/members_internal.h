/* members_internal.h - what the parts behind members.h share.
 *
 *   members.c          the list, and the leader's changes of it
 *   members_rule.c     the rule by which a replica finds its ensemble
 *   members_start.c    collects the facts for that rule, and takes its steps
 *   members_answers.c  what the peers answer, in greetings and introductions
 *   members_adopt.c    --adopt
 *   members_adopt_tick.c  the end of an adoption
 *   members_notes.c    which options have acted
 *   members_recover.c  --recover
 *   members_links.c    where the links to the others go
 *   members_last_copy.c  the backup of writes that the leader lacks
 *   members_notice.c   says why nobody leads */
#ifndef PACT_MEMBERS_INTERNAL_H
#define PACT_MEMBERS_INTERNAL_H

#include "replica/runtime/history/restore.h"
#include "replica/runtime/leader/members.h"
#include "replica/runtime/leader/members_rule.h"

/* A replica that has sent frames lately, with or without a link. */
struct caller {
    uint32_t id;     /* 0: the slot is free */
    uint32_t ticks;  /* the time until it is forgotten */
    bool is_new;     /* It said that it has no data. False if it has said nothing. */
    bool wants_link; /* A link to `place` is worth trying. */
    struct member_place place;
};

/* What --adopt has yet to get logged. */
enum adoption {
    ADOPTS_NOTHING,
    ADOPTS_ADDRESS, /* this replica's own entry of --ensemble */
    ADOPTS_LIST,    /* all of --ensemble, if this replica leads */
};

/* What to compare with the logged list once the replica serves, in order to warn that --ensemble is ignored. */
enum list_check { CHECK_NOTHING, CHECK_IDS, CHECK_ADDRESSES };

/* Times are counted in ticks, so that a stall of this process does not count as the peers' silence. */
struct roster {
    struct membership given;  /* --ensemble; empty in an embedded replica */
    struct member_ids ids;    /* this replica's id, and those of --ensemble */
    enum rule_step step;      /* the last one */
    unsigned options;         /* enum rule_option: those that have yet to act */
    bool recover_stays;       /* --recover is in the configuration file */
    uint8_t recover_requests; /* how often --recover is given */
    bool founds;              /* STEP_FOUND was taken */
    enum adoption adoption;
    enum list_check list_check;
    bool overrides;        /* Votes are counted by adopt_overriding_list. */
    uint32_t served_ticks; /* since the adoption began */
    uint64_t warned_zxid;  /* the list whose address of this replica was reported as wrong */
    struct restore restore;
    char *staged_backup;                /* the file to delete once this replica serves; owned; NULL: none */
    uint8_t replaced[CLUSTER_ID_BYTES]; /* the cluster that this backup replaces, or zeros */

    /* A switch from ZooKeeper. */
    uint64_t switch_zxid; /* roll_verdict.zxid, once `founds` is set */
    bool was_pending;     /* The state was pending at the last tick. */

    /* What the peers answer. */
    enum rule_peers peers; /* the sum from which the last step followed */
    uint32_t quiet_ticks;  /* the time since the last sign of an ensemble that is worth waiting for */
    uint32_t leader_ticks; /* A peer has named a leader; this counts down. */
    uint32_t successor;    /* a member of the ensemble that has taken this one's place; 0: none is known */
    uint32_t mover_ticks;  /* A member has asked for another address than --ensemble has; this counts down. */
    struct caller callers[LIMIT_ENSEMBLE];
    struct membership received; /* the newest list that a peer has sent */
    uint64_t received_zxid;     /* the entry that logged that list; 0: there is none */
    uint32_t received_ticks;    /* the time until it is forgotten */
};

/* --- members.c --- */

/* Logs the list if a majority of its voters is connected and synchronised. Returns ERR_OK, ERR_NO_QUORUM or the error
 * of the proposal. */
int members_log(struct replica *replica, const struct membership *members);
/* Names the data directories of this replica and of the connected members. */
void members_name_all(const struct replica *replica, struct membership *members);
/* Returns whether the ports of `by` cannot be used, as another member has one of them. */
bool members_clash(const struct membership *members, const struct listed *by);
/* Returns whether the list's entry stands for the data directory with this identity. */
bool members_names(const struct listed *listed, const uint8_t *identity);
/* Reads a list in the form of --ensemble. Entries that have no address are left out. */
void members_parse(struct bytes text, struct membership *members);

/* --- members_adopt.c --- */

/* Returns whether the logged list has what the adoption asks for, and names this data directory. */
bool adopt_is_logged(const struct replica *replica);
/* Returns whether --ensemble has all logged voters, and only logged members. */
bool adopt_keeps_voters(const struct replica *replica);
/* Returns whether that is so, or this replica takes the place of the only voter. */
bool adopt_keeps_majority(const struct replica *replica);
/* Returns whether the logged list has this data directory, but only under another id. */
bool adopt_is_copy(const struct replica *replica);
/* Returns a connected member that --ensemble lacks, or has at another address than the member gives itself, or 0. Such
 * a list is more likely an old one than a new one. */
uint32_t adopt_left_out(const struct replica *replica);
/* Reads the list by which an overriding replica counts votes. */
void adopt_overriding_list(const struct replica *replica, struct membership *members);
/* On a settled leader, logs what --adopt asks for, here or on a follower. Returns true if it logged a list. */
bool adopt_lead(struct replica *replica);

/* --- members_notes.c --- */

/* Returns the number by which the disk remembers --adopt. Another id or another list makes it another request. */
uint32_t members_adoption_of(const struct replica *replica);
int members_keep_notes(struct replica *replica, struct start_notes notes);
/* Records on disk that these options have acted, or must not act any more. */
int members_spend(struct replica *replica, unsigned options);
/* Records on disk that --adopt has acted. */
void members_adopt_done(struct replica *replica);

#endif
