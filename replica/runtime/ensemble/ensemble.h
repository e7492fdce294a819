/* ensemble.h - this replica among the others: carries out what Zab asks for (ensemble.c), talks to its peers
 * (peers.c), feeds its followers (follower.c) and takes snapshots from its leader (install.c). */
#ifndef PACT_ENSEMBLE_H
#define PACT_ENSEMBLE_H

#include "replica/runtime/loop/runtime.h"

/* Passes the queued events to Zab and carries out its actions until the queue is empty. It is not reentrant. */
void ensemble_run(struct replica *replica);
/* Resets a link, and tells Zab. */
void ensemble_drop(struct replica *replica, struct member *member, int code);
/* Tells Zab that a snapshot at `zxid` has begun for a follower. */
void ensemble_snapshot_begun(struct replica *replica, uint32_t peer, uint64_t zxid);
/* Runs Zab's overdue timers, and returns its next deadline in the time of clock_ms(). */
uint64_t ensemble_tick(struct replica *replica);
/* Runs every TICK_MS. It does the leader's periodic work, and disconnects mounts if there has long been no leader. */
void ensemble_look(struct replica *replica, uint64_t now_ms);
/* Runs after each apply: handles entries that name members or set the state version. */
void ensemble_applied(struct replica *replica, const struct entry *entry, const struct result *result);
/* Lowers this replica's priority while it is far behind, so that the others run first. */
void ensemble_mind_others(struct replica *replica);
/* Runs once all committed entries are applied: a leader now does the work that it had to postpone. */
void ensemble_caught_up(struct replica *replica);

/* --- peers.c --- */

/* Adds another member, without a link yet. The strings are copied, and the replica owns the result. */
struct member *peers_new(struct replica *replica, uint32_t id, const char *address, const char *peer_address);
int peers_open(struct replica *replica, char *text, size_t text_len);
bool peers_begin(struct replica *replica); /* Works like peers_open, for a replica that had no peers until now. */
/* Fills in this replica's greeting, which borrows from the replica. */
void peers_hello(const struct replica *replica, struct peer_message *message);
/* Tells Zab of the link to a member that has greeted. */
void peers_notify_zab(struct replica *replica, const struct member *member);
/* Clears all state of a lost link. */
void peers_lose(struct replica *replica, struct member *member);
void peers_close(struct replica *replica);
/* Asks all mounts, including the followers', to resend their unanswered requests, because some came too early. */
void peers_ask_again(struct replica *replica);
/* The leader sends all members' roles to each member, for `status`. A replica whose disk is full reports that. */
void peers_send_status(struct replica *replica);
/* Forgets what peers_send_status reported, which is valid only for one leader's term. */
void peers_untell(struct replica *replica);

/* --- follower.c: the leader's side of a follower --- */

void follower_feed(struct replica *replica, struct member *member, uint64_t after, bool snapshot);
void follower_unfeed(struct replica *replica, struct member *member);
/* Sends each follower as much as it can take. Returns true if more may be left for another turn. */
bool followers_pump(struct replica *replica);

/* --- slow_parts.c: which disks and links are slow --- */

/* Tells Zab from which members beacons or pieces of bulk data have come. */
void slow_parts_hear_pieces(struct replica *replica);
void slow_parts_look(struct replica *replica); /* Runs every TICK_MS. */

/* --- install.c: the follower's side of a snapshot --- */

/* Carries out ZAB_EXPECT_SNAPSHOT. */
void install_expect(struct replica *replica, uint32_t peer, uint64_t zxid);
/* Feeds snapshot bytes of any length to loader_feed in small pieces, and gives way between them. */
int install_feed(struct snapshot_loader *loader, const uint8_t *at, size_t len);
void install_chunk(struct replica *replica, struct bytes chunk);
/* Carries out ZAB_INSTALL_SNAPSHOT. It does nothing if the link has ended since the last chunk. */
void install_snapshot(struct replica *replica);
void install_abort(struct replica *replica);
/* Runs every TICK_MS. Returns whether the replica still waits after a snapshot that it could not store. */
bool install_pauses(struct replica *replica, uint64_t now_ms);

#endif
