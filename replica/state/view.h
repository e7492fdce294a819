/* view.h - a part of a state, kept elsewhere: what a mount holds of the tree, fed by records instead of by entries.
 *
 * On the replica, state_watch tells what each entry has touched; what somebody's view has of it is written as records.
 * At the other end view_install puts them into a `struct state` that is a view: all functions of state.h that read a
 * tree read it as well, but state_apply, digests and snapshots are not for it.
 *
 * A view has the directories above all that it has, up to the root. Of a directory that is *partial* (node_is_partial)
 * it has some names only; of any other all. Records come in steps, each ended by VIEW_POSITION, and each step leads
 * from what the tree was at one zxid to what it was at a later one. What belongs together stands in one step.
 *
 * A view may have a large file without its content: the file's data is then a placeholder (data_is_absent).
 *
 * A file's first name may lie outside a principal's grants while another name lies inside. The principal's view then
 * has the file in the *shelf*, under the file's id as its name. The shelf is a directory that no name leads to.
 *
 * A record is u32 length of its payload, u8 kind, payload; numbers are little-endian. */
#ifndef PACT_VIEW_H
#define PACT_VIEW_H

#include "replica/state/principal.h"
#include "replica/state/state.h"

enum view_record {
    VIEW_GLOBALS = 1,   /* first: as a snapshot's, without its magic */
    VIEW_SESSION = 2,   /* whose view it is: as a snapshot's */
    VIEW_NODE = 3,      /* a znode, or a further name, as it is now: u8 enum view_content, u32 names … */
    VIEW_LIFT = 4,      /* u64 id: leaves its place, and gets another one in this step */
    VIEW_GONE = 5,      /* u64 id: the name, with all below it */
    VIEW_LISTED = 6,    /* u64 id: from now on the directory is not partial */
    VIEW_LEFT = 7,      /* u64 id, u64 ids …: it is partial again, and of its names only these stay */
    VIEW_SUMS = 8,      /* u64 id, subtree_bytes, subtree_nodes: of a directory, which nothing else tells */
    VIEW_LOCK = 9,      /* a lock enters: u64 session, u32 pid, u8 length, host, record_lock */
    VIEW_UNLOCK = 10,   /* a lock leaves: u64 znode, u64 name, u64 start, u8 space */
    VIEW_CHANGE = 11,   /* a struct change */
    VIEW_RESULT = 12,   /* of a request of the view's own session: record_result */
    VIEW_ANSWER = 13,   /* u64 number: what was asked for under it is here */
    VIEW_ENDED = 14,    /* u64 session: it is closed */
    VIEW_POSITION = 15, /* u32 state version, u64 zxid, i64 stamp, u64 session and number of the request: ends a step */
    VIEW_PRINCIPAL =
        16,           /* whose view it is, as a snapshot has it but without keys; only to who says that he knows it */
    VIEW_MISSED = 17, /* an entry that the client missed: u64 zxid, session and number, then its VIEW_CHANGE records */
    VIEW_MISSED_END = 18, /* u64 zxid: all entries after this one have been sent as VIEW_MISSED */
    VIEW_ROOM = 19,       /* u64 state_tree_room; only to a client that knows STATE_VERSION_LIMITS */
};

#define VIEW_SHELF_ID LIMIT_NODE_ID

enum { VIEW_POSITION_BYTES = 36 }; /* its payload */

/* What VIEW_NODE has of the znode's data. */
enum view_content {
    VIEW_WHOLE = 0,   /* all, at the end of the record */
    VIEW_KEPT = 1,    /* nothing: it is what the view has */
    VIEW_PATCHED = 2, /* u32 size, u32 count, (u64 offset, u32 length, bytes) …, before the record */
    VIEW_ABSENT = 3   /* nothing: the view gets a placeholder */
};

/* Records in the making; begins as {0}. */
struct view_bytes {
    uint8_t *at;
    size_t len, capacity;
};
void view_bytes_free(struct view_bytes *bytes);
void view_append(struct view_bytes *to, struct bytes records);

/* --- the replica's side --- */

/* A node of the tree that an entry touched: a znode, or a further name of one, by its own id. */
struct touched {
    uint64_t id, znode;
    uint64_t from, to;            /* its directory before and after; 0: the root, or it was or is not there */
    bool was, is;                 /* there */
    bool placed;                  /* it has another name, or directory */
    bool access;                  /* another mode, owner or group */
    bool born;                    /* it was an unborn file, and is none now */
    bool itself;                  /* more than the times and the number of its children changed */
    uint64_t session;             /* that it went or goes with; 0: none */
    bool written;                 /* its data changed … */
    struct data *before;          /* … from this; counted, NULL: empty */
    struct directory_place place; /* of a directory that was there: as it was before; otherwise place.id is 0 */
};

struct touched_lock {
    uint64_t id, session;
    size_t at, len; /* its record, in lock_records */
};

/* What one entry has done, in order of id; the locks in the order of events. Begins as {0}. */
struct touches {
    uint64_t after_zxid; /* the state's zxid when state_watch was called */
    struct touched *list;
    size_t count, capacity;
    struct touched_lock *locks;
    size_t lock_count, lock_capacity;
    struct view_bytes lock_records;
};
/* From now on each entry that is carried out adds to *touches, which the caller clears between them. NULL: no more. */
void state_watch(struct state *state, struct touches *touches);
void touches_clear(struct touches *touches);
void touches_free(struct touches *touches);
/* Once an entry is applied: sorted by id, so that it can be looked up. */
void touches_sort(struct touches *touches);
const struct touched *touches_find(const struct touches *touches, uint64_t id); /* NULL: not touched */

/* A znode, or a further name, by its own id; NULL: there is none. */
const struct node *state_entry(const struct state *state, uint64_t id);
uint64_t node_own_id(const struct node *node);
const struct node *node_znode(const struct node *name); /* the file under its first name; any other node itself */
bool node_is_further(const struct node *node);
bool node_has_names(const struct node *node); /* it is a directory */
/* Returns whether the node is a file with more than one block of content, under any of its names. */
bool node_is_large_file(const struct node *node);
/* Returns whether a directory's names and their content take more than LIMIT_WHOLE_DIRECTORY_BYTES in a view. */
bool node_is_large_directory(const struct node *directory);

void view_write_globals(struct view_bytes *to, const struct state *state);
/* `version` is the newest state version that the client knows, here and in view_write_result. An older client gets the
 * nearest error that it knows. */
void view_write_session(struct view_bytes *to, const struct state *state, uint64_t id, uint32_t version);
void view_write_room(struct view_bytes *to, uint64_t room_bytes);
void view_write_principal(struct view_bytes *to, const struct principal_info *info);
/* `content`: VIEW_PATCHED needs `before`, and is VIEW_WHOLE where that is shorter. */
void view_write_node(struct view_bytes *to, const struct node *node, enum view_content content,
                     const struct data *before);
/* Returns whether a patch is smaller than the file. If not, VIEW_PATCHED is written as VIEW_WHOLE. */
bool view_patch_pays(const struct node *file, const struct data *before);
/* Says how a file or symlink is shown to a view. */
struct view_form {
    enum view_content content;
    const struct data *before; /* for VIEW_PATCHED */
    bool withheld;             /* it may not be read, so content and extended attributes are left out … */
    bool says_withheld;        /* … and the record says so */
    bool masked;  /* its ACL list has no digests (acl_mask.h); only this and the content apply to a directory too */
    bool shelved; /* it is placed in the shelf, whose record comes first */
};
void view_write_file(struct view_bytes *to, const struct node *file, const struct view_form *form);
/* A directory of which its holder may know the name alone, as it is on the way to what he may read. */
void view_write_passage(struct view_bytes *to, const struct node *directory);
void view_write_id(struct view_bytes *to, enum view_record kind, uint64_t id); /* of those that have nothing else */
void view_write_left(struct view_bytes *to, uint64_t id, const uint64_t *kept, size_t count);
void view_write_sums(struct view_bytes *to, const struct node *directory);
void view_write_locks(struct view_bytes *to, const struct state *state, uint64_t id); /* all of a znode */
void view_write_change(struct view_bytes *to, const struct change *change);
/* Writes the changes of one entry as a VIEW_MISSED record. */
void view_write_missed(struct view_bytes *to, const struct changes *changes);
void view_write_result(struct view_bytes *to, uint64_t number, const struct result *result, uint32_t version);
void view_write_position(struct view_bytes *to, const struct state *state, uint64_t session, uint64_t number);

/* --- the mount's side --- */

struct state *view_new(void); /* of a root that is partial, at zxid 0; state_free */

/* What a step told beside the tree. Begins as {0}; view_step_free. */
struct view_step {
    struct changes changes; /* cleared by each view_install */
    bool answered;          /* `result` is that of the own request `number` */
    uint64_t number;
    struct result result;
    uint64_t *answers; /* of VIEW_ANSWER */
    size_t answer_count, answer_capacity;
    struct view_bytes missed; /* the step's VIEW_MISSED records, checked */
    bool missed_end;          /* the step has VIEW_MISSED_END */
    uint64_t *lifted;
    size_t lifted_count, lifted_capacity;
};
void view_step_free(struct view_step *step);

/* How many of these bytes are the first step; 0: its end has not come yet. ERR_OK or ERR_CORRUPT. */
int view_step_len(struct bytes records, size_t *len);
/* Installs one step. All input is checked: ERR_OK, ERR_CORRUPT or ERR_BAD_FORMAT; after an error the view is of no use
 * but to state_free. */
int view_install(struct state *view, struct bytes step_records, struct view_step *step);

/* Takes the first of a sequence of VIEW_MISSED records off, into *changes (cleared first). Returns false at the end or
 * if the record is malformed. */
bool view_next_missed(struct bytes *records, struct changes *changes);

bool state_is_view(const struct state *state);
/* How many names a state has, and about how much memory a view takes for them. */
uint64_t state_names_here(const struct state *state);
uint64_t state_view_bytes(const struct state *state);
bool node_is_partial(const struct node *node); /* false of what is no directory, and outside of views */
/* From now on it is: what it has is what was told lately. */
void view_leave(struct state *view, uint64_t id);
/* Replaces the content of a large file by a placeholder. */
void view_drop_content(struct state *view, uint64_t id);

#endif
