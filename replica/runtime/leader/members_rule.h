/* members_rule.h - the rule by which a replica finds its ensemble. It maps what the disk knows, what the command line
 * says and what the peers answer to one step. The table is in members_rule.c.
 * members_start.c collects the facts and takes the step, at the start and then at every tick. */
#ifndef PACT_MEMBERS_RULE_H
#define PACT_MEMBERS_RULE_H

/* Each fact is a bit, so that a row of the table can name several. */

enum rule_disk {
    /* The disk has no entry and no vote. It may have a backup from which no ensemble has started yet. A pending state
       from ZooKeeper counts so even with a vote. */
    HAS_NOTHING = 1,
    HAS_FOUNDERS = 2,   /* the ids with which its ensemble was founded, and no change of the members */
    HAS_LIST = 4,       /* a logged list of members */
    IS_FOREIGN = 8,     /* The directory was written under another id. */
    IS_SUPERSEDED = 16, /* The directory belongs to an ensemble that another ensemble has replaced. */
};

/* Compares the ids of --ensemble with those on the disk. */
enum rule_list {
    LIST_SAME = 1,
    LIST_LATER = 2, /* The ids differ, and the others may have changed the members without this replica. */
    LIST_OTHER = 4, /* The ids differ, and a change of members cannot be the reason. */
    LIST_ALONE = 8, /* The ids differ, and the directory was the only voter, so no other majority exists. */
    LIST_COPY = 16, /* The logged list has this directory under another id, and adopt_keeps_majority holds. */
};

/* An option counts only until it has acted. --restore is no fact: it only says what STEP_FOUND begins with. */
enum rule_option { ASKS_ADOPT = 1, ASKS_RECOVER = 2 };

enum rule_peers {
    PEERS_PENDING = 1, /* the time for answers is not over */
    /* The wait is over without any of the answers below. For a new ensemble, all its members are connected. */
    PEERS_SILENT = 2,
    PEERS_EXIST = 4,     /* a replica with the data of an ensemble counts this one as a member */
    PEERS_AHEAD = 8,     /* a member has later entries than this replica */
    PEERS_LEAD = 16,     /* the ensemble has a leader */
    PEERS_WENT_ON = 32,  /* another ensemble has taken the place of this replica's */
    PEERS_LEFT_OUT = 64, /* a member answers that --ensemble lacks, or has at another address */
    PEERS_LOST = 128,    /* All members of a saved list are connected and empty, and none has a backup. */
};

struct rule_facts {
    enum rule_disk disk;
    enum rule_list list;
    unsigned options; /* of enum rule_option */
    enum rule_peers peers;
};

enum rule_step {
    /* The replica takes part with the list on its disk. --ensemble only says where to look for the others. */
    STEP_MEMBER,
    STEP_JOIN,      /* It has no vote, and follows any leader that counts it as a member. */
    STEP_FOUND,     /* It founds the ensemble of --ensemble. */
    STEP_AWAIT,     /* It talks only to peers that have a logged list. */
    STEP_REFUSE,    /* It does not start. */
    STEP_RETIRE,    /* It marks the disk as superseded, and ends. */
    STEP_TAKE_OVER, /* The disk is this replica's from now on. Only a sole voter's disk gets the ids of --ensemble. */
    STEP_PROPOSE,   /* It asks the leader to log the list of --ensemble. */
    STEP_OVERRIDE,  /* It accepts any data directory for each voter, until a leader has logged a list. */
    STEP_RECOVER,   /* It becomes a new ensemble of one, with its data. */
    STEP_DECLINE,   /* It does not recover. */
};

enum rule_step members_rule(struct rule_facts facts);

#endif
