/*
 * log_queue.h - writes a daemon's log without stalling the daemon.
 *
 * A write to standard error or to syslog blocks for as long as the reader hangs, the terminal is stopped or the file
 * system is frozen. A thread therefore writes the lines, in order. The caller waits for that thread, so that a crash
 * normally loses no line, but all callers together wait at most LOG_WAIT_MS in a second. Up to LIMIT_LOG_BYTES wait in
 * memory. Further lines are dropped, and a line in their place says how many.
 *
 * The thread ends when no line is left, so that a process with one thread can fork. A child forgets its parent's lines.
 * Any thread may call these functions, but no signal handler.
 */
#ifndef PACT_LOG_QUEUE_H
#define PACT_LOG_QUEUE_H

#include <stddef.h>

/* Until this call, each caller writes its own line and may block. */
void log_queue_start(void);
/* From this call on, each caller writes its own line again, without a lock or an allocation. The handler of a fatal
 * signal may call it, and may then log. */
void log_queue_bypass(void);
/* Waits at most LOG_FLUSH_MS until all lines are written. exit(3) and fork(2) do so too. */
void log_queue_flush(void);
/* Writes a line with its newline to standard error. */
void log_queue_stderr(const char *line, size_t len);
/* Passes a line without a newline to syslog(3). */
void log_queue_syslog(int level, const char *line);

#endif
