/* view_internal.h - what the checks of one view share.
 *
 *   view_check.c   follows the log, and knows what the mount holds
 *   view_tree.c    View and Kept
 *   view_told.c    Told
 *   view_secret.c  Secret
 *   view_cost.c    Cost */
#ifndef PACT_SIM_VIEW_INTERNAL_H
#define PACT_SIM_VIEW_INTERNAL_H

#include "tests/sim/mount.h"
#include "tests/sim/tree.h"
#include "tests/sim/view.h"

/* A hold that the mount has asked for. It is in force from its answer on, while `valid` is set. */
struct view_ask {
    struct view_check *view;
    enum subscription_kind kind;
    uint64_t id;
    uint64_t asked_zxid; /* the view's position then */
    unsigned rounds;     /* view_check.rounds then */
    bool probe, waiting;
    bool valid; /* The znode has been there and readable ever since, and the mount has not let go of it. */
};

/* A change up to the view's position that has not been told yet. */
struct due_change {
    struct change change; /* without names */
    uint64_t zxid;
    uint64_t name, to_name;  /* fingerprints */
    bool owed, owed_arrival; /* It concerns a hold: at its place, at a rename's target. Others may be told or not. */
    bool told, told_arrival;
    bool indirect; /* Its own directory is not held, so the name that it has in the log may be hidden. */
    bool second;   /* It is the second of two that belong together. */
};

/* The bytes that a replica may send in one window, which is the time between the answers to two probes. */
struct allowance {
    uint64_t asked; /* for holds and for new links */
    uint64_t light; /* for the entries, if each costs what it changes … */
    uint64_t heavy; /* … and if it costs whole files and trees, as it may for each listing that is under way */
    uint64_t listings;
};

struct view_check {
    struct mount *mount;
    struct cluster *cluster;
    struct arena *arena;
    bool limited; /* Its key is not that of all mounts, nor granted the root. */

    struct state *mirror; /* the tree at the view's position */
    size_t next;          /* the index of the entry after that */
    struct changes changes;
    uint64_t principal;     /* of the key, in the mirror */
    uint64_t granted_zxid;  /* of the last entry that changed a principal */
    uint64_t reshaped_zxid; /* of the last entry that may have brought a directory under a kept path, or into sight */
    unsigned rounds;        /* round trips to a replica, one after the other, since that entry */
    bool dropped;           /* The mount has let go of content. */
    uint64_t steps;
    struct view_ask asks[VIEW_ASKS];

    struct due_change *due;
    size_t due_from, due_count, due_room;
    uint64_t attached_loaded; /* server_view.loaded of the replica that it attached to last */

    uint8_t tail[MARK_BYTES - 1]; /* the end of the last message: a mark may go on in the next one */

    struct allowance now, before;
    uint64_t received;          /* bytes of records in this window */
    uint64_t latest, latest_us; /* those of them that came in the client's last turn, and when that was */
    uint64_t sent_away_zxid;    /* when a healthy replica ended the last link; 0: the link ended in another way */
    bool reloaded;              /* The mount was sent away in this window. */
};

/* view_check.c */
bool view_may_read(const struct view_check *view, const struct node *node); /* a node of the mirror */
bool view_holds(const struct view_check *view, enum subscription_kind kind, uint64_t id);
/* Relies on no hold of a single znode any more. The client keeps no list of those, so it can lose one with the
 * directory that the znode was in. */
void view_forget_nodes(struct view_check *view);

/* view_tree.c */
void compare_all(struct view_check *view);
void compare_held(struct view_check *view, const struct view_ask *ask);
void compare_kept(struct view_check *view);

/* view_told.c */
void told_applied(struct view_check *view);                 /* The mirror has applied an entry. */
void told_replaced(struct view_check *view, uint64_t from); /* A new tree has taken the place of the one at `from`. */

/* view_secret.c */
bool may_know_name(const struct state *state, uint64_t principal, const struct node *name);
void secrets_scan(struct view_check *view, struct bytes records);

/* view_cost.c */
void cost_applied(struct view_check *view, const struct entry *entry);
void cost_asked(struct view_check *view, enum subscription_kind kind, uint64_t id);
void cost_receives(struct view_check *view, const struct message *message);
void cost_settle(struct view_check *view); /* ends a window */

#endif
