/* reply.h - appends complete replies to the output of a connection. */
#ifndef PACT_ZK_REPLY_H
#define PACT_ZK_REPLY_H

#include "replica/zk/queue.h"

/* Writes a reply with only a header, for an error or for an operation that returns no fields. */
void reply_header(struct zk_queue *queue, int32_t xid, enum zk_error error);
/* Writes a reply with its fields. One that exceeds its limit (limits.h) is replaced by an error. */
void reply_fields(struct zk_queue *queue, int32_t xid, enum zk_error error, const struct zk_reply *reply);
/* Writes a watch event. `type` is an enum zk_event_type. */
void reply_event(struct zk_queue *queue, int32_t type, struct bytes path, uint64_t zxid);
/* Answers a write whose entry has just been applied. `body` has the operations of a multi. */
void reply_change(struct zk_queue *queue, int32_t xid, const struct zk_request *request, struct jute_reader body,
                  const struct result *result, const struct changes *changes);
/*
 * Answers a multi whose operation at index `failed` was refused with `error`. If there is no such operation, the error
 * goes into the header, because clients take a list of results without an error for a success.
 */
void reply_multi_refused(struct zk_queue *queue, int32_t xid, struct jute_reader body, int64_t failed,
                         enum zk_error error);

/* Returns the most bytes that the reply to a request may have. */
size_t reply_limit(const struct zk_queue *queue, int32_t op);
/* Returns whether the client must be disconnected for so many unsent bytes, and logs that. */
bool reply_overflows(const struct zk_queue *queue, size_t unsent);

#endif
