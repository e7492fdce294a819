/*
 * audit.h - the answer to QUERY_AUDIT, which says who changed what.
 *
 * An answer is one page: any number of changes, the oldest first, and then one item that says where the page ends. The
 * client asks for the next page from that position. proto/README.md has the encoding.
 */
#ifndef PACT_AUDIT_H
#define PACT_AUDIT_H

#include "proto/codec.h"

enum audit_event {
    AUDIT_CREATED = 1,
    AUDIT_CHANGED = 2,    /* the data */
    AUDIT_ATTRIBUTES = 3, /* the mode, owner, times, extended attributes, ACL list, lifetime, policy or quota */
    AUDIT_RENAMED = 4,
    AUDIT_DELETED = 5,
    AUDIT_LINKED = 6, /* `path` is the new hard link, and `to` is the file's oldest name. */
    AUDIT_GRANTED = 7,
    AUDIT_REVOKED = 8,
    AUDIT_REKEYED = 9,
    AUDIT_MEMBERS = 10,
    AUDIT_LIMITS = 11,
    AUDIT_INVITED = 12,
    AUDIT_WITHDRAWN = 13,
    AUDIT_JOINED = 14,
    AUDIT_HOST_REVOKED = 15,
    AUDIT_SESSION_ENDED = 16,
    AUDIT_EVENTS
};

/* Why the replicas made a change that no client requested. */
enum audit_cause {
    CAUSE_REQUEST = 0, /* A client did request the change. */
    CAUSE_TTL = 1,
    CAUSE_CONTAINER = 2,
    CAUSE_SESSION_CLOSED = 3,
    CAUSE_SESSION_EXPIRED = 4,
    CAUSE_SESSION_ENDED = 5, /* The session was closed or has expired in an earlier entry. */
    CAUSE_REPLICAS = 6,      /* any other entry of the replicas */
    AUDIT_CAUSES
};

/* Texts are borrowed and have no NUL. An empty text or a 0 means that the field does not apply or is not known. */
struct audit_change {
    uint64_t zxid;
    int64_t time_ns; /* since 1970 */
    enum audit_event event;
    enum node_kind kind;
    bool exchange;         /* The rename is one half of an exchange. */
    struct bytes path, to; /* from the root, with a leading '/' */
    struct bytes subject;  /* the principal whose rights or keys have changed, or a host or an invitation */
    struct bytes detail;   /* for people: the rights of a grant, the change of members, or the new limit */
    enum audit_cause cause;
    uint64_t session;
    struct bytes principal; /* the owner of the key with which the session was created */
    struct bytes host;      /* the name of the client's host */
    bool is_host_verified;  /* The name is that of the host's own key. Otherwise the client has only reported it. */
    struct bytes ids;       /* the ids of a ZooKeeper client, without secrets; packed as in replica/state/base/acl.h */
    struct author author;
};

/* Changes in this range of entries are left out, although the range is within the time span of the history. */
struct audit_gap {
    struct bytes owner;   /* for people: who made the changes, such as "principal web"; empty if it may be anybody */
    uint64_t after, last; /* zxids */
    int64_t last_ns;      /* the date of `last` */
};

struct audit_end {
    /* The page covers the entries up to `zxid`, and the first `skip` changes of the entry after it. */
    uint64_t zxid;
    uint32_t skip;
    uint64_t newest; /* the last entry that the replica had applied when it gathered the page */
    /* If the query reaches further back than the page is complete, changes up to this zxid and date are missing.
     * Otherwise both are 0. */
    uint64_t oldest;
    int64_t oldest_ns;
    const struct audit_gap *gaps; /* borrowed */
    size_t gap_count;
};

struct audit_item {
    bool is_end;
    union {
        struct audit_change change;
        struct audit_end end;
    };
};

/* Appends an item to the buffer. */
void encode_audit_item(const struct audit_item *item, struct buffer *to);
/*
 * Decodes the first item and removes it from *from. The item borrows from the arena. An event or a cause may be one
 * that only a later version knows. Returns ERR_OK, ERR_CORRUPT or ERR_TOO_BIG.
 */
int decode_audit_item(struct bytes *from, struct arena *arena, struct audit_item *item);

#endif
