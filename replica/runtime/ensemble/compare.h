/* compare.h - whether the members' states are the same at the same zxid: memory that went bad, or an apply
 * that did not do the same everywhere, must not be served.
 *
 * Every follower tells the leader its zxid and digest now and then; the leader looks up what its own digest was there.
 * The majority, as the leader sees it, is right: the others stop and say why; without a majority all stop. */
#ifndef PACT_COMPARE_H
#define PACT_COMPARE_H

#include <stddef.h>
#include <stdint.h>

struct member;
struct message_status;
struct replica;

enum compare_verdict {
    COMPARE_WAIT,   /* all the same, or not all heard yet */
    COMPARE_OTHERS, /* those that differ from the leader stop */
    COMPARE_SELF,   /* the leader stops: it is in the minority */
    COMPARE_ALL,    /* no majority */
};

/* Returns the verdict for `members` replicas: `same` others agree with the leader, `other` differ (and are assumed to
 * agree among themselves), and `unheard` are connected but not compared yet. It has no side effects. */
enum compare_verdict compare_judge(size_t members, size_t same, size_t other, size_t unheard);

/* Records the state's zxid and digest after each apply. */
void compare_applied(struct replica *replica);
/* Gives a status for a peer the zxid to which its digest belongs, or 0 if no leader may compare that digest. */
void compare_label_digest(const struct replica *replica, struct message_status *status);
/* Sends this follower's status, with its zxid and digest, to the leader. */
void compare_send(struct replica *replica);
/* Compares a follower's digest with the leader's, and carries out the verdict. */
void compare_told(struct replica *replica, struct member *member, const struct message_status *status);
#endif
