/*
 * query.h - one-time queries, with which a client reads the tree without keeping a copy of it. The result consists of
 * the records of replica/view/query_result.h.
 */
#ifndef PACT_QUERY_H
#define PACT_QUERY_H

#include "proto/request.h"

enum query_kind {
    QUERY_NODES = 1,        /* the znode at a path, and what is below it */
    QUERY_SESSIONS = 2,     /* all sessions, in order of id */
    QUERY_LOCKS = 3,        /* the locks of all znodes, in order of znode id */
    QUERY_STATE = 4,        /* the state as a whole: its zxid and digest */
    QUERY_ACCESS = 5,       /* the caller's principal, and its permissions at a path */
    QUERY_PAST = 6,         /* like QUERY_NODES, for what was at the path at an earlier moment */
    QUERY_PRINCIPALS = 7,   /* all principals in order of id, each followed by its grants */
    QUERY_MEMBERS = 8,      /* the list of members that was logged last */
    QUERY_AUDIT = 9,        /* who has changed a path since a moment; the result is that of audit.h */
    QUERY_CREDENTIALS = 10, /* hosts and invitations in order of id; without full access, those of the own principal */
    QUERY_OWN_KEY = 11,     /* what the key of this link is */
    QUERY_LAST = QUERY_OWN_KEY
};

/* How much the result says about each znode. */
enum query_detail {
    TELL_LISTED = 0,  /* its name and the first fields of the table in query_record.c, for a listing */
    TELL_STAT = 1,    /* all of its stat */
    TELL_CONTENT = 2, /* its attributes, policy and data as well */
    TELL_LAST = TELL_CONTENT
};

#define QUERY_ALL_BELOW UINT32_MAX

/* The point after the last entry that is neither above `zxid` nor later than `ns`. If both are 0, it means now. */
struct moment {
    uint64_t zxid;
    int64_t ns; /* since 1970 */
};

/* QUERY_LOCKS with a `depth` also lists the numbered entries down to that level (replica/state/entry_order.h). With
 * `at`, it lists only the entries below that znode. Replicas up to release 1.8.0 ignore both fields. */
struct query {
    enum query_kind kind;
    struct where at; /* for NODES, ACCESS and PAST; it is resolved in the current tree */
    uint32_t depth;  /* for NODES and PAST, like `detail`: the levels below the znode; 0 for the znode alone */
    enum query_detail detail;
    struct moment moment; /* for PAST */
    uint64_t max_bytes;   /* for PAST: a longer result is refused with TOO_BIG; 0 means no limit */
    /*
     * For PAST, a directory's id or 0. If it is not 0, the result begins with a ITEM_WAY record for each old directory
     * from that directory's path down to the queried znode.
     */
    uint64_t way_from;
    /*
     * AUDIT uses `at`, which must start from the root and need not exist, and `depth`. It asks for the changes after
     * moment.zxid, or else from moment.ns on, or else for the whole history.
     */
    uint32_t skip; /* for AUDIT: as in struct audit_end */
    bool follows;  /* for AUDIT: The client will ask again, and would rather wait a little than get an empty page. */
};

#endif
