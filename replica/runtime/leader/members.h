/* members.h - the members of the ensemble. The last logged list (OP_SET_MEMBERS) names them or, if there is none, the
 * command line does. Zab's voters and the links follow that list. The leader makes one change at a time, each after the
 * previous one is committed. members_rule.h has the rule for a disk and a command line that disagree. */
#ifndef PACT_MEMBERS_H
#define PACT_MEMBERS_H

#include "replica/runtime/core/options.h"
#include "replica/runtime/core/runtime.h"
#include "replica/state/base/membership.h"

/* --- the start --- */

/* Makes replica->ensemble.roster, once replica->given_members is set. */
void members_new(struct replica *replica, const struct replica_options *options);
void members_free(struct replica *replica);
/* Applies the rule to the loaded state. Returns ERR_OK, or the error that keeps the replica from starting. */
int members_open(struct replica *replica, const struct replica_options *options, char *text, size_t text_len);
/* Applies the rule to what the peers have answered so far. It may replace the state and Zab, or end the replica. */
void members_decide(struct replica *replica);
/* Runs members_decide and members_follow every TICK_MS, between two turns. */
void members_tick(struct replica *replica, uint64_t now_ms);
/* Returns whether the rule has let this replica found an ensemble. */
bool members_may_found(const struct replica *replica);
/* Returns whether this replica waits to replace that cluster by a backup, and so must not join that cluster. */
bool members_replace(const struct replica *replica, const uint8_t *cluster);
/* Returns whether votes are counted by --ensemble, and not by the logged list. */
bool members_overridden(const struct replica *replica);
/* Returns whether the replica may talk only to peers that have a logged list. */
bool members_await_list(const struct replica *replica);
/* Returns whether --ensemble gives this replica a port for peers. */
bool members_have_port(const struct replica *replica);

/* --- what peers say --- */

/* Fills in what a greeting says about the members. */
void members_greeting(const struct replica *replica, struct peer_hello *hello);
/* Takes note of a peer's greeting. Returns false if the greeting must not be answered, because the replica ends. */
bool members_greeted(struct replica *replica, struct member *member, const struct peer_hello *hello);
/* Takes an introduction (proto/net/introduction.h). `arg` is the replica. */
void members_introduced(void *arg, uint32_t id, const void *bytes, size_t len);
/* Takes note of frames from a replica that is no member here. */
void members_knocked(struct replica *replica, uint32_t id);

/* --- the list --- */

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
/* Keeps links to the listed members and to no others. It runs periodically, between two turns. */
void members_follow(struct replica *replica, uint64_t now_ms);

#endif
