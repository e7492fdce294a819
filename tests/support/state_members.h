/* state_members.h - reads the members that a state has recorded. */
#ifndef PACT_TESTS_STATE_MEMBERS_H
#define PACT_TESTS_STATE_MEMBERS_H

#include "replica/state/state.h"

/* Walks all members in order of id: start with *id = 0. Returns false at the end. */
bool state_next_member(const struct state *state, uint32_t *id, struct member_info *member);

#endif
