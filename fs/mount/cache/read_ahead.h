/* read_ahead.h - asks for directories and files before a program needs them, so that a batch costs few round trips.
 *
 * With each listing a replica sends a little of what is below (SUBSCRIPTIONS_AHEAD_BYTES). A thread that goes from one
 * directory to its sibling again and again is walking the tree, so the next siblings are requested while it reads: one
 * more with each step, up to WALK_AHEAD.
 *
 * Programs such as `ls -l` and `cat *` open no directory for each name. They show themselves by several misses in one
 * directory. Each further miss there requests twice as many siblings.
 *
 * The functions are thread-safe. Call them without the tree's lock. */
#ifndef PACT_READ_AHEAD_H
#define PACT_READ_AHEAD_H

#include "fs/mount/base/mount.h"

enum { WALK_AHEAD = 8 };

struct read_ahead *read_ahead_new(void);
void read_ahead_free(struct read_ahead *ahead);
/* Notes that thread `tid` opens a directory. */
void read_ahead_opened(struct mount *mount, uint64_t directory, pid_t tid);
/* Notes that a call has to ask for a directory's names or for a file's content. */
void read_ahead_missed(struct mount *mount, uint64_t id);

#endif
