/* privileges.h - reduces a process's privileges, and keeps its memory out of core dumps. */
#ifndef PACT_PRIVILEGES_H
#define PACT_PRIVILEGES_H

#include <stdbool.h>
#include <sys/types.h>

/* Returns whether this thread has CAP_SYS_PTRACE. */
bool privileges_may_trace(void);

/*
 * Drops a replica's capabilities. Call it before any thread starts. A replica that root has started keeps those needed
 * for another user's files, ports below 1024, and its own priority. Steps that the kernel does not support are skipped.
 */
void privileges_shed(void);
/*
 * Installs a seccomp filter for a replica, after privileges_shed. Starting programs, tracing processes, mounting, and
 * loading code into the kernel then fail with EPERM. Builds with sanitizers get no filter, because sanitizers need the
 * first two.
 */
void privileges_forbid(void);

/*
 * Excludes the process's memory from core dumps, because it contains keys. A core dump still shows where the process
 * stopped. Child processes inherit the setting.
 */
void privileges_leave_memory_out(void);

/* Gives the files that this thread creates from now on to another user. It has no effect without root's capabilities.
 */
void privileges_create_files_as(uid_t user, gid_t group);

#endif
