/* refusal.h - logs why a request or a connection is refused. The functions are pure. */
#ifndef PACT_ZK_REFUSAL_H
#define PACT_ZK_REFUSAL_H

#include "replica/zk/call.h"

/*
 * Logs a line about a client. Refused clients try again, so each pair of a format and a cause gives a warning at most
 * once in REFUSAL_MS, and debug lines in between. The format must be a literal. Control characters in the text are
 * escaped.
 */
__attribute__((format(printf, 3, 4))) void refusal_log_cause(const struct zk_queue *queue, long cause,
                                                             const char *format, ...);
/* Does the same for a format that has only one cause. */
#define refusal_log(queue, ...) refusal_log_cause(queue, 0, __VA_ARGS__)

/*
 * Logs which limit or rule a request has broken. Ordinary errors, such as a missing znode, are not logged. `failed` is
 * the index of the operation for which a multi was refused, or -1.
 */
void refusal_log_call(const struct call *call, int32_t failed, enum zk_error error);
/* Does the same for a write that the state machine has refused with `code`, an enum error. */
void refusal_log_entry(const struct zk_queue *queue, int code);
/* Logs that a write of `len` bytes exceeds zk_policy.max_write_bytes. */
void refusal_log_long_write(const struct call *call, size_t len);

/* These warn of a write or a read that has succeeded, but whose result Java's client would refuse by default. */
void refusal_warn_of_write(const struct call *call);
void refusal_warn_of_read(const struct call *call);

#endif
