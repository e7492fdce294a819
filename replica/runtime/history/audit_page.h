/*
 * audit_page.h - gathers the answer to a QUERY_AUDIT (proto/audit.h) from entries while they are applied.
 *
 * The entries are either replayed beside the current state (past.h) or applied to it (audit_follow.h). Rights are
 * checked twice: against the state that each entry leaves, and against the current state when the page is read.
 *
 * The functions are pure. One thread at a time may use a page.
 */
#ifndef PACT_AUDIT_PAGE_H
#define PACT_AUDIT_PAGE_H

#include "proto/audit.h"
#include "replica/state/state.h"

struct audit_page;

/* Starts a page for a principal, whose rights are those in `now`. The query is copied. */
struct audit_page *audit_page_new(const struct state *now, uint64_t principal, const struct query *query);
void audit_page_free(struct audit_page *page); /* NULL is allowed */

/* The page ends early when it exceeds either limit. A step is one directory on the path of a change. */
struct audit_budget {
    size_t bytes;
    uint64_t steps; /* of one entry */
};

/* Call these two around state_apply, for each entry in order. They do nothing once the page is full. */
void audit_page_before(struct audit_page *page, const struct state *state, const struct entry *entry);
void audit_page_after(struct audit_page *page, const struct state *state, const struct entry *entry,
                      const struct result *result, const struct changes *changes, struct audit_budget budget);
void audit_page_stop(struct audit_page *page); /* Makes the page full. */
bool audit_page_is_full(const struct audit_page *page);
bool audit_page_is_empty(const struct audit_page *page);
/* Returns the page's last item. The page keeps `zxid` and `skip` up to date, and the caller sets the other fields. */
struct audit_end *audit_page_end(struct audit_page *page);
/* Returns whether the query asks for the same changes as the page, from where its last answer ended. */
bool audit_page_continues(const struct audit_page *page, const struct query *query);

/*
 * Reads the next bytes of the answer, at most `cap`. *len may be 0 before the end, because long work is spread over
 * several calls. After the last byte the page is empty, and can gather the next answer. Returns ERR_OK, or ERR_BUSY if
 * the principal has gained or lost access to the whole tree, so that the query must be repeated.
 */
int audit_page_read(struct audit_page *page, const struct state *now, void *to, size_t cap, size_t *len, bool *last);

#endif
