/* audit_internal.h - what the parts of audit_page.h share. Only audit_*.c include it. */
#ifndef PACT_AUDIT_INTERNAL_H
#define PACT_AUDIT_INTERNAL_H

#include "replica/runtime/history/audit_name.h"
#include "replica/runtime/history/audit_page.h"

enum audit_reach { REACH_GRANTS, REACH_READS_ALL, REACH_FULL };

/* The author of the current entry. It is noted before the entry is applied, since the entry may end the session. */
struct audit_origin {
    enum audit_cause cause;
    struct session_info session; /* The id is 0 if there is none. */
    struct buffer ids;           /* with their secrets */
    bool is_resolved;            /* The fields below are set. */
    char principal[LIMIT_PRINCIPAL_BYTES + 1];
    struct bytes public_ids;
    uint8_t room[LIMIT_IDS_BYTES]; /* for public_ids */
};

/* What is known of `path` or `to` of a change after the first check of rights. */
struct audit_side {
    bool matches;     /* The query asks for this name. */
    bool by_parent;   /* The principal could list the name's directory. */
    bool by_itself;   /* The name is a directory that the principal could list. */
    uint32_t known;   /* the number of leading components that the query's path has too */
    size_t way_count; /* as in struct audit_name */
};

/* A change that awaits the second check. The ways of both sides follow it, and then its encoded item. */
struct audit_candidate {
    uint64_t id; /* of the znode */
    struct audit_side sides[2];
};

struct audit_page {
    uint64_t principal;
    enum audit_reach reach;
    struct bytes path; /* the query's path, which this structure owns */
    uint32_t path_depth, depth;
    struct audit_end begin, end; /* the range of the next answer */
    bool is_full;
    uint64_t steps;
    struct audit_origin origin;
    struct audit_tree tree;
    struct audit_name names[2];
    struct buffer candidates; /* only with REACH_GRANTS */
    size_t checked;           /* bytes of `candidates` */
    struct buffer items;      /* encoded, and ready to be sent */
    size_t sent;              /* bytes of `items` */
    size_t end_at;            /* where the last item of the answer ends in `items`; 0 if it is not there yet */
    struct audit_gap *gaps;   /* owned; `end` borrows them */
    size_t gap_capacity;
};

/* --- audit_page.c --- */

/* Returns whether the query asks for a path of `depth` components, whose first `known` ones the query's path has too.
 */
bool audit_page_matches(const struct audit_page *page, uint32_t depth, uint32_t known, bool affects_subtree);
bool audit_page_asks_for_everything(const struct audit_page *page);
/* Adds the change with this index in page->tree, if the query asks for it. */
void audit_gather_change(struct audit_page *page, const struct entry *entry, size_t index, uint64_t max_steps);

/* --- audit_origin.c --- */

void audit_origin_note(struct audit_origin *origin, const struct state *state, const struct entry *entry);
/* Returns a change with the entry's time and author. It borrows from the origin. `state` has applied the entry. */
struct audit_change audit_origin_change(struct audit_origin *origin, const struct state *state,
                                        const struct entry *entry);

/* --- audit_rights.c --- */

enum audit_reach audit_reach_of(const struct state *now, uint64_t principal);
/* Makes the first check, of a name in the state after its entry. It leaves `matches` false. */
struct audit_side audit_side_of(const struct audit_page *page, const struct state *then, const struct audit_name *name);
bool audit_side_is_visible(const struct audit_side *side);
/* Adds a change to the page, whose `names` are those of the change. */
void audit_add(struct audit_page *page, const struct audit_candidate *candidate, const struct audit_change *change);
/* Makes the second check for some candidates, and moves those that pass to `items`. */
void audit_check_some(struct audit_page *page, const struct state *now);

/* --- audit_ensemble.c --- */

/* Adds the change of principals, members or limits that a successful entry has made, if there is one. */
void audit_add_ensemble_change(struct audit_page *page, const struct state *state, const struct entry *entry);

#endif
