/* query.h - what a client asks of the tree without having a copy of it: what is there now, once. The answer consists of
 * the records of replica/state/tell.h. */
#ifndef PACT_QUERY_H
#define PACT_QUERY_H

#include "proto/request.h"

enum query_kind {
    QUERY_NODES = 1,      /* the znode at a path, and what is below it */
    QUERY_SESSIONS = 2,   /* all, in order of id */
    QUERY_LOCKS = 3,      /* of all znodes, in order of id */
    QUERY_STATE = 4,      /* the state as a whole: its zxid and digest */
    QUERY_ACCESS = 5,     /* who asks, and what he may do at a path */
    QUERY_PAST = 6,       /* as NODES, of what stood at the path at a moment of the past */
    QUERY_PRINCIPALS = 7, /* all, in order of id, each followed by its grants */
    QUERY_MEMBERS = 8,    /* the list of members that was logged last */
    QUERY_LAST = QUERY_MEMBERS
};

/* How much is told of each znode. */
enum query_detail {
    TELL_LISTED = 0,  /* its name, and what stands first in the table of tell.c: what a list shows */
    TELL_STAT = 1,    /* all of its stat */
    TELL_CONTENT = 2, /* its attributes, policy and data as well */
    TELL_LAST = TELL_CONTENT
};

#define QUERY_ALL_BELOW UINT32_MAX

/* When: after the last entry that is neither above `zxid` nor stamped after `ns`. Both 0: now. */
struct moment {
    uint64_t zxid;
    int64_t ns; /* since 1970 */
};

struct query {
    enum query_kind kind;
    struct where at; /* of NODES, ACCESS and PAST: of a znode that is there now */
    uint32_t depth;  /* of NODES and PAST, as the next: so many levels below it; 0: the znode alone */
    enum query_detail detail;
    struct moment moment; /* of PAST */
    uint64_t max_bytes;   /* of PAST: a longer answer is refused with TOO_BIG; 0: none is */
    uint64_t way_from; /* of PAST: the answer begins with the directories of then from this one's path down (TOLD_WAY);
                          0: it does not */
};

#endif
