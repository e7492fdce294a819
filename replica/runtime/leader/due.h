/* due.h - ends the znodes and sessions whose time has run out. */
#ifndef PACT_LEADER_DUE_H
#define PACT_LEADER_DUE_H

#include "replica/runtime/loop/runtime.h"

/* Proposes the deletion of znodes whose TTL has expired, and of empty containers. */
void due_run(struct replica *replica, uint64_t now_ms);
/* Proposes the close of each session that was silent for its timeout. */
void due_expire(struct replica *replica);
/* Proposes the next deletions for a session that owned too much to end in one entry, and at last its close. */
void due_sweep(struct replica *replica);

#endif
