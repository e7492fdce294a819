/* cut_links.h - lets the leader find two members that cannot reach each other.
 *
 * No write uses the link between two followers, but their next election needs it. Each follower sends its status to the
 * leader at each tick, and that status says which members the follower reaches. */
#ifndef PACT_LEADER_CUT_LINKS_H
#define PACT_LEADER_CUT_LINKS_H

#include "replica/runtime/loop/runtime.h"

/* Takes note of the members that a status from this member does not reach. */
void cut_links_hear(const struct replica *replica, struct member *from, const struct message_status *status);
/* Enters each cut link at both of its ends, in the members of the leader's status. */
void cut_links_mark(const struct replica *replica, struct message_member *members, size_t count);

#endif
