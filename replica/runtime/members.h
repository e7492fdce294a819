/* members.h - who the members of the ensemble are: as the list says that was logged last (OP_SET_MEMBERS), or, where
 * none was, the command line. Zab is told who votes in it, links follow it, and the leader changes it: one change at a
 * time, the next when the one before is committed. */
#ifndef PACT_MEMBERS_H
#define PACT_MEMBERS_H

#include "replica/runtime/runtime.h"
#include "replica/state/membership.h"

/* The tag of a data directory, for Zab. */
uint64_t members_tag(const uint8_t identity[REPLICA_IDENTITY_BYTES]);
/* The text of the list that was logged last, and by which entry; empty: none was, or --adopt passes it over. */
struct bytes members_logged(const struct replica *replica, uint64_t *zxid);
/* As of the state; true: it was logged, by the entry *zxid. */
bool members_now(const struct replica *replica, struct membership *members, uint64_t *zxid);
/* That of the command line. */
void members_given(const struct replica *replica, struct membership *members);
/* Whether the link to the member goes to this place. */
bool members_is_at(const struct member *member, const struct member_place *place);
/* Who votes, as of the state. */
void members_voters(const struct replica *replica, struct zab_list *list);

/* Tells Zab if an entry that was appended from the leader changes the list. */
void members_appended(struct replica *replica, const struct entry *entry);
/* Gives Zab the list of a snapshot that has just replaced the state, before Zab is told of the snapshot. */
void members_loaded(struct replica *replica);
/* Takes the list from a peer's greeting. A newer list says where to find the other members. */
void members_told(struct replica *replica, struct bytes list, uint64_t zxid);
/* Returns whether the list names this replica's data directory, which lets it vote. */
bool members_name_self(const struct replica *replica);

/* Returns whether this replica was a member, but its list now omits it or names another data directory in its place. */
bool members_left(const struct replica *replica);

/* On the leader, makes the change that a session asks for, if it is permitted and possible. Sets `judged` to the
 * request to log as the answer. */
void members_change(struct replica *replica, uint64_t session, const struct request *asked, struct request *judged);
/* Runs after each entry that sets the list is applied. */
void members_applied(struct replica *replica);
/* Logs that the list is committed (zab_set_list). The leader does so once per term and after each change. */
void members_confirm(struct replica *replica);
/* Names new data directories, and gives a vote to members that have caught up. The leader calls it periodically. */
void members_promote(struct replica *replica);
/* Keeps links to the listed members and to no others. It runs periodically, between two turns. */
void members_follow(struct replica *replica, uint64_t now_ms);

#endif
