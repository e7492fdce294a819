/* query_record.h - appends the records of a query result to a queue. */
#ifndef PACT_QUERY_RECORD_H
#define PACT_QUERY_RECORD_H

#include "replica/state/base/record_queue.h"
#include "replica/view/query_result.h"

/* With `masks`, the ACL list is written without its digests (acl_mask.h). */
void tell_add_node(struct record_queue *queue, const struct node *node, enum query_detail detail, bool masks);
void tell_add_way(struct record_queue *queue, const struct node *directory);
void tell_add_session(struct record_queue *queue, const struct session_info *info);
void tell_add_locked(struct record_queue *queue, uint64_t id, struct bytes path);
void tell_add_lock(struct record_queue *queue, const struct lock_info *info, const char *host);
void tell_add_access(struct record_queue *queue, const struct told_access *may, const char *name, struct bytes grant);
void tell_add_principal(struct record_queue *queue, const struct told_principal *is, const char *name);
void tell_add_grant(struct record_queue *queue, bool write, struct bytes path);
void tell_add_members(struct record_queue *queue, struct bytes list);
void tell_add_state(struct record_queue *queue, const struct state *state);

#endif
