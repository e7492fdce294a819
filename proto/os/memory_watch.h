/* memory_watch.h - makes sure that a replica which runs out of memory has said so in its log.
 *
 * An allocation that fails aborts the process (proto/base/memory.h), and crash_report.h then writes the reason.
 * The kernel's OOM killer leaves no such chance, so a thread warns when the memory is nearly used up. It is a thread
 * because the loop does not run while the tree is loaded. */
#ifndef PACT_MEMORY_WATCH_H
#define PACT_MEMORY_WATCH_H

#include "proto/os/process_memory.h"

struct memory_watch;

/* Never returns NULL. */
struct memory_watch *memory_watch_start(void);
void memory_watch_stop(struct memory_watch *watch); /* NULL is allowed */

/* Returns the limit as the thread read it last. A limit that changes is noticed within a few seconds. */
struct process_memory memory_watch_limit(struct memory_watch *watch);

#endif
