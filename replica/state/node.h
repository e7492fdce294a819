/* node.h - one znode in memory. Only the state machine includes this; replica/state/internal.h has the invariants. */
#ifndef PACT_NODE_H
#define PACT_NODE_H

#include "proto/base/errors.h"
#include "proto/base/limits.h"
#include "replica/state/attributes.h"
#include "replica/state/base/blob.h"
#include "replica/state/base/data.h"
#include "replica/state/base/hook.h"
#include "replica/state/base/table.h"
#include "replica/state/base/treap.h"

/* --- a znode: 152 bytes --- */

enum { NAME_NEAR_BYTES = 16 }; /* a name shorter than this is kept inside */

union name {
    char near[NAME_NEAR_BYTES]; /* NUL-terminated */
    struct blob *far;
};

enum { KIND_LINK = 4 }; /* beside those of enum node_kind */
enum { KIND_BITS = 7 }; /* the mask of node_attr.kind */

enum touch { TOUCHED = 1, ADDED = 2, REMOVED = 4 }; /* by the entry being applied */

enum node_flag {
    NODE_ANY_KIND = 1, /* as in op_create, as the next */
    NODE_NO_DATA = 2,
    NODE_OPEN = 4,     /* its ACL list is the one that nearly all have: everybody may everything */
    NODE_WITHHELD = 8, /* in a view: of a file that may not be read its content and attributes are not here */
    NODE_FLAGS = 15
};

/* What an image in the journal restores. */
struct node_attr {
    struct data *data; /* NULL if empty */
    uint64_t czxid, mzxid, change_zxid;
    int64_t btime_ns, mtime_ns, ctime_ns;
    uint32_t version, aversion, uid, gid;
    /* These fields share 8 bytes, because one more byte would make each node take 16 bytes more of the heap. */
    unsigned mode : 12;
    unsigned links : 14;    /* hard links */
    unsigned kind : 3;      /* enum node_kind, or KIND_LINK */
    unsigned touch : 3;     /* enum touch */
    unsigned flags : 4;     /* enum node_flag */
    unsigned rewrites : 20; /* as in struct node_stat */
    uint8_t name_len;
};

struct node {
    struct link by_id, by_name;
    struct node *parent, *prev, *next; /* siblings in the order of arrival */
    union name name;
    uint64_t id;
    struct more *more; /* a struct directory, or the struct leaf that few others have; NULL: nothing of it */
    struct node_attr attr;
};

struct more_attr {
    uint64_t ephemeral_owner, unborn_of; /* sessions */
    uint64_t ttl_ms;
    int64_t ttl_from_ns;
    int64_t atime_ns; /* if atime_set; else atime is mtime: reading moves neither */
    struct blob *xattrs;
    struct blob *acl; /* the list, shared with the parent if it has the same; NULL: none, or NODE_OPEN */
    union {
        uint64_t name_id; /* of a znode that took a hard link's place: the id of that; else 0 */
        uint64_t target;  /* of a hard link: the znode */
    };
    bool atime_set;
    /* The znode's version after the last write that changed existing bytes, or 0 if none did since the last rewrite. */
    uint32_t overwritten;
};

struct more {
    struct more_attr attr;
    struct node *node;
    struct hook owned, unborn; /* in its sessions' lists */
    struct branch due;         /* in state.due (expiry.c); else its key is 0 */
};

/* Of what is no directory. */
struct leaf {
    struct more more;    /* first, as in struct directory */
    struct node *target; /* of a hard link; else NULL */
    struct hook links;   /* of a hard link: in its target's list; else the list, by age */
    struct branch named; /* in state.named, if it has a name_id; else its key is 0 */
    uint32_t names;      /* in a view: how many it has in all, also where the view has none; 0: those that are here */
};

struct directory_attr {
    uint64_t pzxid, sequence, max_bytes, max_nodes;
    int64_t data_mtime_ns; /* mtime moves with the children too, this one does not (ZooKeeper's mtime) */
    struct blob *policy;
    uint32_t cversion;
    uint16_t reach; /* at least the height of what is below; 0 if there is nothing */
    bool container;
    bool had_children;
};

/* Which names of a directory a state has. Only a view has anything but LISTING_WHOLE. */
enum listing_state {
    LISTING_WHOLE,   /* It has all names. */
    LISTING_PARTIAL, /* It may lack names. */
    LISTING_LEAVING, /* It has all names, but may lose them at any step (replica/view/leaving.h). */
};

struct directory {
    struct more more; /* first: node.more of a directory points here */
    struct directory_attr attr;
    struct node *first, *last;
    uint32_t children, subdirs, unborn_children;
    uint64_t subtree_bytes, subtree_nodes;
    uint64_t touched_zxid;
    enum listing_state listing;
};

/* --- node.c: one znode --- */

struct node *node_new(uint64_t id, unsigned kind); /* of enum node_kind, or KIND_LINK */
void node_free(struct node *node);                 /* also gives up its data, name and blobs */
struct node *node_of(const struct link *by_id);
struct directory *node_directory(const struct node *node); /* which must be one */
bool node_is_directory(const struct node *node);
bool node_is_link(const struct node *node);
struct leaf *node_leaf(const struct node *node); /* of what is no directory and has a `more` */
/* The znode that a name means: of a hard link its target, else the node itself. */
struct node *node_target(const struct node *node);
struct node *node_oldest_link(const struct node *node); /* of a znode; NULL: it has no hard link */
void node_list_link(struct node *link);                 /* with its target */
void node_unlist_link(struct node *link);
/* Its `more`, made if it has none yet. */
struct more *node_need_more(struct node *node);
bool more_is_plain(const struct more_attr *more); /* says nothing */
void more_ref(const struct more_attr *more);      /* what it counts */
void more_unref(const struct more_attr *more);
void node_trim(struct node *node);                        /* frees a `more` that says nothing */
void node_set_data(struct node *node, struct data *data); /* takes over the count */
void name_set(union name *name, struct bytes from);
struct bytes name_bytes(const union name *name, uint8_t len);
void name_free(union name *name, uint8_t len);
uint32_t node_children(const struct node *node);
bool node_is_unborn(const struct node *node);
uint64_t node_touched_zxid(const struct node *node);
uint64_t node_last_change(const struct node *node); /* zxid: of itself or of its children; op_delete.expect_zxid */

/* --- node_acl.c --- */

/* Gives a znode this ACL list, shared with `like` if that has the same; empty: none. */
void access_set(struct node *node, struct bytes acl, const struct node *like);
void access_share(struct node *node, const struct node *like);
bool access_is_open(struct bytes acl); /* the list that NODE_OPEN stands for */

/* --- node_cost.c --- */

/* Returns the bytes of memory that one name counts for. The result is the same on every replica. */
uint64_t node_cost(const struct node *node);
/* Returns what a file counts for after a write that gives it this size. */
uint64_t node_cost_written(const struct node *file, uint64_t size);

/* --- xattr.c: all xattrs of a znode in one blob --- */

bool xattr_valid(struct bytes packed);                /* well formed and within the limits */
enum node_special xattr_special(struct bytes packed); /* of a file: what they make it */
int xattr_name_check(struct bytes name);

#endif
