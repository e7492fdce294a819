/* unseen.h - what the mount does about callers that /proc hides from it. The functions are thread-safe. */
#ifndef PACT_UNSEEN_H
#define PACT_UNSEEN_H

#include <sys/types.h>

#include "fs/mount/buffer/family.h"

enum unseen { UNSEEN_PROCESS, UNSEEN_DESCRIPTORS, UNSEEN_CALL, UNSEEN_ANCESTORS, UNSEEN_KINDS };

/* Counts the current request, and logs once for each kind which guarantee is weaker. Returns ANSWER_UNKNOWN. */
enum answer unseen_note(enum unseen kind);
uint64_t unseen_count(void);

/* Returns whether /proc can show the process at all. If not, it has called unseen_note. */
bool unseen_can_show(pid_t pid);
/* Returns whether the mount has CAP_SYS_PTRACE, so that /proc shows it everything about a process. */
bool unseen_may_trace(void);

/* Without CAP_SYS_PTRACE, root may read a process's private files in /proc only under that process's filesystem ids. */
struct borrowed_ids {
    bool is_borrowed;
    int death_signal;
    pid_t parent;
};
/* Gives the calling thread the process's filesystem ids if that helps. Nothing but /proc may be used under them. */
struct borrowed_ids ids_borrow(pid_t pid);
void ids_return(struct borrowed_ids ids);

#endif
