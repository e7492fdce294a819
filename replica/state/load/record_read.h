/* record_read.h - reads the records of replica/state/record.h. */
#ifndef PACT_LOAD_RECORD_READ_H
#define PACT_LOAD_RECORD_READ_H

#include "replica/state/record.h"

/* Each reads a record of a snapshot, with all that follows a head. All input is checked as far as one record
 * goes: ERR_OK or ERR_CORRUPT; globals also ERR_BAD_FORMAT, a state version this code cannot apply. The znode is the
 * caller's and not yet linked; *parent is its parent's id, *head_len how much of `from` record_node wrote. A session, a
 * member or a lock is added to the state; a lock must come after those of its znode that are before it. */
int record_read_node(struct bytes from, struct node **node, uint64_t *parent, size_t *head_len);
/* The same of a record without the znode's data, which is `data` (counted anew): it must be what the head says. */
int record_read_node_with(struct bytes from, struct data *data, struct node **node, uint64_t *parent);
/* The same of a large file, which gets a placeholder (data_absent) as its data. */
int record_read_node_absent(struct bytes from, struct node **node, uint64_t *parent);
/* The same of any znode without its data, which becomes as many zeros, or a placeholder. */
int record_read_node_blank(struct bytes from, struct node **node, uint64_t *parent);
int record_read_session(struct bytes from, struct state *state);
int record_read_globals(struct bytes from, struct state *state);
int record_read_member(struct bytes from, struct state *state);
int record_read_principal(struct bytes from, struct state *state);
int record_read_credential(struct bytes from, struct state *state);
int record_read_membership(struct bytes from, struct state *state);
int record_read_file_limit(struct bytes from, struct state *state);
int record_read_draft(struct bytes from, struct state *state); /* Its session must have been read. */
int record_read_lock(struct bytes from, struct state *state);
/* The same, but it is the caller's, in no table; *id is its znode's. */
int record_read_lone_lock(struct bytes from, const struct state *state, struct lock **lock, uint64_t *id);

/* Returns tree_hash_below of the node that the record describes, or 0 if the record is too short. */
uint64_t record_name_hash(struct bytes from);

#endif
