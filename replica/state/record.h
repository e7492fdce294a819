/* record.h - znodes, sessions and globals as bytes, and back. */
#ifndef PACT_RECORD_H
#define PACT_RECORD_H

#include "replica/state/lock.h"

enum { RECORD_HEAD_MAX_BYTES = 1024, RECORD_RESULT_MAX_BYTES = 320 };

/* What a znode's record has beside its attributes: nothing; what few files have; that, and the id of its name. From
 * state version 7 on this byte also says whether there is an ACL list, and holds the enum node_flag. */
enum record_more { RECORD_PLAIN = 0, RECORD_MORE = 1, RECORD_MORE_NAME = 2, RECORD_MORE_MASK = 3, RECORD_ACL = 4 };
enum { RECORD_FLAGS_SHIFT = 4 };
/* In the same byte, from state version 14 on: the znode's count of rewrites is not 0, and follows its attributes. */
enum { RECORD_REWRITES = 8 };
/* Beside more_attr.atime_set, from state version 15 on: more_attr.overwritten is not 0, and follows. */
enum { RECORD_OVERWRITTEN = 2 };
/* In a session's record, beside the length of its host: it is a client's, so its ids follow. */
enum { RECORD_CLIENT = 0x80 };
/* In a session's record, beside its timeout: it has another principal than PRINCIPAL_MOUNT, which follows. */
#define RECORD_PRINCIPAL_SET 0x80000000u
#define RECORD_CLOSING       0x40000000u /* likewise: session_info.closing */
/* In a session's record, beside its count of results: the id of its host follows (state version 14). */
#define RECORD_HOST_SET      0x80000000u

/* Each writes and returns how many bytes it wrote. A znode's head names its data and xattrs by size and hash; in a
 * snapshot the bytes of the xattrs, the ACL list and the data follow it. A session's head is followed by its ids and
 * results. */
size_t record_node(const struct node *node, uint8_t to[RECORD_HEAD_MAX_BYTES]);
/* Leaves out the fields that a reader of an older state version would refuse. */
size_t record_node_for(uint32_t version, const struct node *node, uint8_t to[RECORD_HEAD_MAX_BYTES]);
size_t record_session(const struct session *session, uint8_t to[RECORD_HEAD_MAX_BYTES]);
size_t record_result(uint64_t number, const struct kept_result *result, uint8_t to[RECORD_RESULT_MAX_BYTES]);
size_t record_globals(const struct state *state, uint8_t to[RECORD_HEAD_MAX_BYTES]);
size_t record_time_base(const struct state *state, uint8_t to[RECORD_HEAD_MAX_BYTES]); /* 0: there is none */
size_t record_member(const struct member_info *member, uint8_t to[RECORD_HEAD_MAX_BYTES]);
size_t record_principal(const struct principal_info *info, uint8_t to[RECORD_HEAD_MAX_BYTES]);
size_t record_membership(const struct state *state, uint8_t to[RECORD_HEAD_MAX_BYTES]); /* the text follows */
size_t record_lock(const struct lock *lock, uint8_t to[RECORD_HEAD_MAX_BYTES]);

/* The reverse, from the bytes of a snapshot, with all that follows a head. All input is checked as far as one record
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
int record_read_time_base(struct bytes from, struct state *state);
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
