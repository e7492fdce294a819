/* refusal.h - logs why a request or a connection is refused. The functions are pure. */
#ifndef PACT_ZK_REFUSAL_H
#define PACT_ZK_REFUSAL_H

#include "replica/zk/call.h"

/*
 * Logs a line about a client. Refused clients try again, so each format gives a warning at most once in REFUSAL_MS, and
 * debug lines in between. The format must be a literal. Control characters in the text are escaped.
 */
__attribute__((format(printf, 2, 3))) void refusal_log(const struct zk_queue *queue, const char *format, ...);

/*
 * Logs which limit or rule a request has broken. Ordinary errors, such as a missing znode, are not logged. `failed` is
 * the index of the operation for which a multi was refused, or -1.
 */
void refusal_log_call(const struct call *call, int32_t failed, enum zk_error error);
/* Does the same for a write that the state machine has refused with `code`, an enum error. */
void refusal_log_entry(const struct zk_queue *queue, int code);

#endif
