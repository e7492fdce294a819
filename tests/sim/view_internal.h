/* view_internal.h - what the checks of one view share.
 *
 *   view_check.c   follows the log, and knows the mount's subscriptions
 *   view_tree.c    View and Kept
 *   view_told.c    Told
 *   view_secret.c  Secret
 *   view_cost.c    Cost */
#ifndef PACT_SIM_VIEW_INTERNAL_H
#define PACT_SIM_VIEW_INTERNAL_H

#include "tests/sim/mount.h"
#include "tests/sim/tree.h"
#include "tests/sim/view.h"

/* A subscription that the mount has requested. It is in force from its answer on, while `valid` is set. */
struct view_ask {
    struct view_check *view;
    enum subscription_kind kind;
    uint64_t id;
    uint64_t asked_zxid; /* the view's position at the time of the request */
    unsigned rounds;     /* view_check.rounds then */
    bool probe, waiting;
    bool valid; /* The znode has existed and been readable ever since, and the mount has not unsubscribed. */
};

/* A change up to the view's position that has not been delivered yet. */
struct due_change {
    struct change change; /* without names */
    uint64_t zxid;
    uint64_t name, to_name; /* fingerprints */
    /* A subscription covers the change's place, or the target of its rename. Other changes are optional. */
    bool owed, owed_arrival;
    bool told, told_arrival;
    bool indirect; /* The change's directory is not subscribed, so the name that the log has for it may be hidden. */
    bool second;   /* This is the second change of a pair. */
};

/* The bytes that a replica may send in one window, which is the time between the answers to two probes. */
struct allowance {
    uint64_t asked; /* for subscriptions and for new links */
    uint64_t light; /* for the entries, if each costs only what it changes */
    uint64_t heavy; /* for the entries, if each costs whole files and trees, as it may during a listing */
    uint64_t listings;
};

struct view_check {
    struct mount *mount;
    struct cluster *cluster;
    struct arena *arena;
    bool limited; /* The mount's key is not mount.key, and has no grant for the root. */

    struct state *mirror; /* the tree at the view's position */
    size_t next;          /* the index of the first entry that the mirror lacks */
    struct changes changes;
    uint64_t principal;     /* the key's principal in the mirror */
    uint64_t granted_zxid;  /* the last entry that changed a principal */
    uint64_t reshaped_zxid; /* the last entry that may have moved a directory under a kept path, or made it visible */
    unsigned rounds;        /* round trips to a replica, one after the other, since that entry */
    bool dropped;           /* The mount has dropped the content of files. */
    uint64_t steps;
    struct view_ask asks[VIEW_ASKS];

    struct due_change *due;
    size_t due_from, due_count, due_room;
    uint64_t attached_loaded; /* server_view.loaded of the replica that it attached to last */

    uint8_t tail[MARK_BYTES - 1]; /* the end of the last message: a mark may go on in the next one */

    struct allowance now, before;
    uint64_t received;          /* bytes of records in this window */
    uint64_t latest, latest_us; /* those of them that came in the client's last turn, and when that was */
    /* the zxid at which a healthy replica ended the last link; 0: the link ended in another way */
    uint64_t sent_away_zxid;
    bool reloaded; /* A replica ended the mount's link in this window. */
};

/* view_check.c */
bool view_may_read(const struct view_check *view, const struct node *node); /* a node of the mirror */
bool view_holds(const struct view_check *view, enum subscription_kind kind, uint64_t id);
/* Stops relying on subscriptions to single znodes. The client keeps no list of those, so it can lose one together with
 * the znode's directory. */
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
