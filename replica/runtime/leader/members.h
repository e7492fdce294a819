/* members.h - the members of the ensemble. The last logged list (OP_SET_MEMBERS) names them or, if there is none, the
 * command line does. Zab's voters and the links follow that list. The leader makes one change at a time, each after the
 * previous one is committed. members_rule.h has the rule for a disk and a command line that disagree. */
#ifndef PACT_MEMBERS_H
#define PACT_MEMBERS_H

#include "replica/runtime/loop/options.h"
#include "replica/runtime/loop/runtime.h"
#include "replica/state/base/membership.h"

/* Returns whether --ensemble gives this replica a port for peers. */
bool members_have_port(const struct replica *replica);
/* Returns the tag by which Zab knows a data directory. */
uint64_t members_tag(const uint8_t identity[REPLICA_IDENTITY_BYTES]);
/* Returns the text of the last logged list, and sets *zxid to its entry. It is empty if none was logged, or if --adopt
 * overrides it. */
struct bytes members_logged(const struct replica *replica, uint64_t *zxid);
/* Reads the state's list, or else the command line's. Returns true if the list was logged, by the entry *zxid. */
bool members_now(const struct replica *replica, struct membership *members, uint64_t *zxid);
/* Returns whether the link to the member goes to this place. */
bool members_is_at(const struct member *member, const struct member_place *place);
/* Fills `list` with the voters of the list that members_now reads. */
void members_voters(const struct replica *replica, struct zab_list *list);

/* Tells Zab if an entry that was appended from the leader changes the list. */
void members_appended(struct replica *replica, const struct entry *entry);
/* Gives Zab the list of a snapshot that has just replaced the state, before Zab is told of the snapshot. */
void members_loaded(struct replica *replica);
/* Returns whether the list names this replica's data directory, which lets it vote. */
bool members_name_self(const struct replica *replica);

/* Returns whether this replica was a member, but its list now omits it or names another data directory in its place. */
bool members_left(const struct replica *replica);

/* On the leader, makes the change that a session asks for, if it is permitted and possible. Sets `answer` to the
 * request to log as the answer. */
void members_change(struct replica *replica, uint64_t session, const struct request *asked, struct request *answer);
/* Runs after each entry that sets the list is applied. */
void members_applied(struct replica *replica);
/* Runs after the answer to a change by `pactctl member` is applied. --adopt must not undo that change. */
void members_changed_by_request(struct replica *replica);
/* Logs that the list is committed (zab_set_list). The leader does so once per term and after each change. */
void members_confirm(struct replica *replica);
/* Names new data directories, and gives a vote to members that have caught up. The leader calls it periodically. */
void members_promote(struct replica *replica);

#endif
