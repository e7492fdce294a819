/* query_record.h - appends the records of a query result to a queue. */
#ifndef PACT_QUERY_RECORD_H
#define PACT_QUERY_RECORD_H

#include "replica/state/base/record_queue.h"
#include "replica/view/query_result.h"

/* With `masks`, the ACL list is written without its digests (acl_mask.h). */
void query_add_node(struct record_queue *queue, const struct node *node, enum query_detail detail, bool masks);
void query_add_way(struct record_queue *queue, const struct node *directory);
void query_add_session(struct record_queue *queue, const struct session_info *info);
void query_add_locked(struct record_queue *queue, uint64_t id, struct bytes path);
void query_add_lock(struct record_queue *queue, const struct lock_info *info, const char *host);
void query_add_access(struct record_queue *queue, const struct item_access *may, const char *name, struct bytes grant);
void query_add_principal(struct record_queue *queue, const struct item_principal *is, const char *name);
void query_add_grant(struct record_queue *queue, bool write, struct bytes path);
void query_add_credential(struct record_queue *queue, enum item_kind kind, const struct item_credential *item);
void query_add_members(struct record_queue *queue, struct bytes list);
void query_add_state(struct record_queue *queue, const struct state *state);

#endif
