/*
 * subscriptions.h - tracks which parts of the tree each mount subscribes to, and writes the records that update its
 * view. A subscription is called a *hold*, and the subscribing mount a *holder*. An entry costs nothing for a mount
 * whose holds it does not concern.
 *
 * A mount receives records of its view (replica/state/view.h), one step for each entry that concerns it:
 *
 *     hold        the mount receives
 *     HOLD_NODE   the node's position, its attributes and data, and its deletion
 *     HOLD_NAMES  the same for a directory, its names, and the znodes that they name
 *     HOLD_ALL    the same for a whole subtree
 *     HOLD_KEEP   the same as HOLD_ALL, and no file is sent without its content
 *
 *  1. A mount has a record of each directory above what it holds. Each gets a HOLD_NODE, so that its moves are sent.
 *  2. A node that moves to where the mount holds nothing gets its own hold from that entry on, so no change is missed.
 *  3. A request is answered after all records that were written before, and at that position.
 *  4. While a listing is under way, changed nodes are sent whole, because the view may not have them yet.
 *  5. A mount learns no name that its principal may not list, except those on the way to a grant. A move across that
 *     border is sent as a creation or a removal (subscriptions_visibility.c).
 *  6. Large content is sent once, whatever names the file has. In a large directory it is sent only on request
 *     (subscriptions_files.c).
 *  7. A mount that reconnects is sent the changes that it missed, if they are among the last LIMIT_MISSED_CHANGES
 *     (subscriptions_missed.c).
 *
 * The module allocates memory but uses no clock and no links. It is not thread-safe.
 */
#ifndef PACT_SUBSCRIPTIONS_H
#define PACT_SUBSCRIPTIONS_H

#include "proto/message.h"
#include "replica/state/view.h"

enum {
    /*
     * A listing continues when fewer bytes than this are unsent. A slice fits into one message, so the mount installs
     * it while the next is written, and neither end needs a larger buffer than the one that it keeps.
     */
    HOLDER_SLICE_BYTES = 48 * 1024,
    HOLDER_OWED_BYTES = 8 * 1024 * 1024,  /* a holder with more than this unsent must start over */
    HOLDS_OWED_BYTES = 256 * 1024 * 1024, /* for all holders; beyond it, those over their share start over */
    HOLDS_AHEAD_BYTES = 64 * 1024,        /* the most that a listing prefetches */
};

struct holds;
struct holder;

struct holds *holds_new(void);
void holds_free(struct holds *holds); /* All holders must have been freed. */
/* Returns the collector to pass to state_watch before each entry. */
struct touches *holds_touches(struct holds *holds);
size_t holds_count(const struct holds *holds); /* of all holders together */

/*
 * Creates a holder that also receives the results of the requests of `session`, unless that is 0. `version` is the
 * newest state version that its client knows. `wake`, unless NULL, is called when the holder gets records to send.
 */
struct holder *holder_new(struct holds *holds, const struct state *state, uint64_t session, uint32_t version,
                          void (*wake)(void *arg), void *arg);
/* Sets the holder's principal, which decides which digests of ACL lists the holder is sent. */
void holder_set_principal(struct holder *holder, uint64_t principal);
/* Limits the holder to what the principal may read. With `knows_withheld`, it is also told which files have their
 * content withheld. */
void holder_limit(struct holder *holder, uint64_t principal, bool knows_withheld);
/* Lets the holder be sent large files without their content. */
void holder_allow_absent(struct holder *holder);
bool holder_rests(const struct holder *holder); /* It has no unsent records and no pending listing. */
void holder_free(struct holds *holds, struct holder *holder);

/*
 * Queues a request of any kind but HOLD_MISSED. The answer carries `number`, and 0 asks for no answer. Returns
 * ERR_TOO_MANY if the holder has LIMIT_HOLDS holds, or that many pending listings.
 */
int holder_ask(struct holder *holder, enum hold_kind kind, uint64_t id, uint64_t number);
/*
 * Requests the changes after `zxid` that concern `asks`, ignoring those that have a path. The changes are sent after
 * the answers to all earlier requests. Returns ERR_TOO_MANY if the holder has requested them before.
 */
int holder_ask_missed(struct holder *holder, uint64_t zxid, const struct hold_ask *asks, size_t count, uint64_t number);
void holder_let_go(struct holds *holds, struct holder *holder, const struct state *state, uint64_t id);
/* Stops sending a file's content. `installed` is message_let_go.content_at. */
void holder_let_go_content(const struct holds *holds, struct holder *holder, const struct state *state, uint64_t id,
                           uint64_t installed);
/* Tells the holder its principal's grants, if there are any. They stay valid as long as its link lasts. */
void holder_tell_principal(struct holds *holds, struct holder *holder, const struct state *state, uint64_t principal);
/* Tells the holder the state's position, unless it knows it already. */
void holder_tell_position(struct holds *holds, struct holder *holder, const struct state *state);
/* Lists what the holder asked for, as far as there is room. Returns true if there is more to list. */
bool holder_work(struct holds *holds, struct holder *holder, const struct state *state);

/* Remembers the changes of an applied entry, and writes its records for the holders it concerns. */
void holds_applied(struct holds *holds, const struct state *state, const struct entry *entry,
                   const struct result *result, const struct changes *changes);
/* Only remembers the changes. This is for the entries that a replica replays from its log, while it has no mounts. */
void holds_remember(struct holds *holds, const struct changes *changes);
/*
 * Returns whether the holder's view must be rebuilt. That is so after an entry has:
 *  - moved or removed a grant of this holder,
 *  - changed the modes that let its user into a held directory, or
 *  - brought more than LIMIT_MISSED_CHANGES names into a tree that it holds whole.
 * No records are written for the holder from that entry on. The caller must send the unsent records, and then make the
 * mount attach again. The holder's `wake` is called when this becomes true.
 */
bool holder_must_restart(const struct holder *holder);

/* holder_owed returns the bytes to send next; holder_sent records that `len` of them were sent. */
struct bytes holder_owed(const struct holder *holder);
void holder_sent(struct holds *holds, struct holder *holder, size_t len);
bool holder_lags(const struct holds *holds, const struct holder *holder); /* It has too many unsent bytes. */

#endif
