/* apply_internal.h - the handlers of the requests, and the checks that the loader shares with them. */
#ifndef PACT_APPLY_APPLY_INTERNAL_H
#define PACT_APPLY_APPLY_INTERNAL_H

#include "replica/state/access/access_internal.h"
#include "replica/state/apply/apply.h"

/* --- member.c --- */

struct member_info *member_find(struct state *state, uint32_t id);
/* Adds one whose id is not there yet, in its place. False: there are LIMIT_REPLICAS already. */
bool member_add(struct state *state, const struct member_info *member);

/* --- request_check.c --- */

/* As request_check; of a multi, *failed is the index of the malformed operation (else untouched). `max_data` is the
 * most bytes that a znode can have in the state's version. */
int request_check_all(const struct request *request, uint64_t max_data, uint32_t *failed);
bool request_fits_multi(enum op_kind kind);
/* Parts of requests that snapshots hold as well: */
int target_check(struct bytes target); /* of a symlink */
int host_check(struct bytes host);
int timeout_check(uint32_t timeout_ms, bool client); /* A ZooKeeper client may have a longer timeout. */
int set_member_check(const struct op_set_member *op);
int command_check(struct bytes command);
int range_check(enum lock_space space, uint64_t start, uint64_t end);

/* --- changes.c --- */

/* Notes what an operation has led to, for who asked for it; `node` NULL: there is no znode any more. */
void changes_add_outcome(struct changes *changes, const struct node *node, struct bytes name);

/* --- apply: one function for each operation, between request_types.c and apply_*.c --- */

/* Each gives ERR_OK, or an error: then whatever it changed is rolled back by the caller. */
int apply_request(struct apply *apply, const struct request *request); /* checks any request, and calls its handler */
int apply_create(struct apply *apply, const struct op_create *op);
int apply_create_as(struct apply *apply, const struct op_create *op, enum node_kind kind);
int apply_delete(struct apply *apply, const struct op_delete *op);
int apply_write(struct apply *apply, const struct op_write *op);
int apply_set_attr(struct apply *apply, const struct op_set_attr *op);
int apply_rename(struct apply *apply, const struct op_rename *op);
int apply_set_xattr(struct apply *apply, const struct op_xattr *op);
int apply_remove_xattr(struct apply *apply, const struct op_xattr *op);
int apply_set_policy(struct apply *apply, const struct op_set_policy *op);
int apply_set_quota(struct apply *apply, const struct op_set_quota *op);
int apply_check(struct apply *apply, const struct op_check *op);
int apply_link(struct apply *apply, const struct op_link *op);
int apply_set_acl(struct apply *apply, const struct op_set_acl *op);
int apply_restore(struct apply *apply, const struct op_restore *op);
/* Sets the mode's last three bits, but gives a file no x. The journal must have the znode already. */
void apply_mode_of_others(struct node *node, uint32_t others);
int apply_create_session(struct apply *apply, const struct op_create_session *op);
int apply_close_session(struct apply *apply, const struct op_close_session *op);
int apply_take_session(struct apply *apply, const struct op_take_session *op);
int apply_add_id(struct apply *apply, const struct op_add_id *op);
int apply_set_member(struct apply *apply, const struct op_set_member *op);
int apply_grant(struct apply *apply, const struct op_grant *op);
int apply_revoke(struct apply *apply, const struct op_revoke *op);
int apply_rekey(struct apply *apply, const struct op_rekey *op);
int apply_set_members(struct apply *apply, const struct op_set_members *op);
/* ERR_LOCK_WAITS is no error: it stands. */
int apply_lock(struct apply *apply, const struct op_lock *op);
int apply_unlock(struct apply *apply, const struct op_unlock *op);

/* Ends all locks of a session, and grants those that waited for them. */
void apply_drop_locks(struct apply *apply, struct session *session);

/* apply_draft.c */
int apply_draft(struct apply *apply, const struct op_draft *op);
/* Replaces the session's draft by one that is refused with `code`. */
void apply_refuse_draft(struct apply *apply, uint32_t size, int code);
/* Ends a session's draft, unless the entry continues or uses the draft, or stands beside it. */
void apply_drop_draft(struct apply *apply, struct session *session);
/* Fills a request with `drafted` in from the draft, ends the draft, and passes the whole request to `handle`. */
typedef int request_handler(struct apply *apply, const struct request *request);
int apply_drafted(struct apply *apply, const struct request *request, request_handler *handle);
/* These two work like data_new and data_edit, but also accept the body of a drafted request. The second checks the
 * limit of files. */
struct data *apply_new_data(const struct apply *apply, struct bytes bytes);
int apply_edits(const struct apply *apply, const struct data *from, const struct op_write *op, struct data **to);

static inline struct entry_date apply_date(const struct apply *apply)
{
    const struct state *state = apply->state;
    return (struct entry_date){state->zxid, apply->now_ns, state->version >= STATE_VERSION_DISTINCT_TIMES};
}

/* Touches a znode and notes that it itself was changed; or that its children were. */
void apply_changed(struct apply *apply, struct node *node);
void apply_children_changed(struct apply *apply, struct node *directory);
/* Works like apply_children_changed, but leaves cversion, which counts only creations and deletions. */
void apply_listing_changed(struct apply *apply, struct node *directory);
/* As tree_find. To clients a mount's file on the way, and an unborn file, is not there: NO_NODE. Who may not know
 * whether there is anything gets ACCESS. */
struct node *apply_find(struct apply *apply, struct where at, int *code);
/* ERR_OK, or ERR_ACCESS: who asks may do none of `perms` with the znode. */
int apply_may(const struct apply *apply, const struct node *node, unsigned perms);
/* The same of taking this name out of its directory. */
int apply_may_take(const struct apply *apply, const struct node *name);
/* The same of all other names of its znode, which `user` must be able to remove as well, unless it is NULL. */
int apply_may_take_others(const struct apply *apply, const struct node *name, const struct host_user *user);
/* Whether the operation lets a znode change its kind, and the znode may. */
bool apply_may_reshape(const struct apply *apply, const struct node *node);
/* Ends a file's being unborn, as its first write does: its name appears. Does nothing to any other znode. */
void apply_birth(struct apply *apply, struct node *node);
/* Puts a znode of the other kind in its place, which has all of its stat but the id. NULL: the ids are used up. */
struct node *apply_reshape(struct apply *apply, struct node *node);
/* Names the znode in the result. */
void apply_result_id(struct apply *apply, const struct node *node);
void apply_result_name(struct apply *apply, const struct node *node);
void apply_lifetime(struct apply *apply, struct node *node, const struct lifetime *lifetime);
/* Takes away a name, with its CHANGE_DELETE, and with the last one the znode, which has no children. */
void apply_unlink(struct apply *apply, struct node *node, bool replaced);
/* The same of a znode with all its names. */
void apply_remove(struct apply *apply, struct node *node);

/* The place of a new name. */
struct place {
    struct node *parent;
    struct node *existing; /* what has the name now, or NULL */
    char name[LIMIT_NAME_BYTES + 1];
    size_t name_len;
    bool sequential;
    uint64_t sequence; /* the parent's counter once the place is taken */
};
int apply_find_place(struct apply *apply, struct where at, const struct lifetime *lifetime, struct place *place);
/* Puts a znode there: counter, links, weights, the parent's stat. */
void apply_take_place(struct apply *apply, struct node *node, const struct place *place);
/* Takes a name out of its directory, with its weight. */
void apply_take_out(struct apply *apply, struct node *node);

#endif
