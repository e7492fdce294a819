/* excerpt.h - one directory of an earlier state, built from a snapshot and the entries after it.
 *
 * The result of an entry may depend on any znode, so all entries are applied. But the rest of the tree lies in a
 * scratch file meanwhile (pager.h), without its content, and memory is taken for the directory alone.
 *
 * Which znodes end up in the directory is known only after the last entry. If one of them has lost its content by then,
 * the caller feeds the same snapshot and entries a second time. */
#ifndef PACT_EXCERPT_H
#define PACT_EXCERPT_H

#include "replica/state/spill.h"
#include "replica/state/state.h"

struct excerpt_options {
    struct bytes path;             /* from the root; it is copied */
    uint32_t depth;                /* as in struct query */
    uint64_t max_answer;           /* the bytes that an answer with all of the directory may take; 0: any number */
    uint64_t max_memory;           /* the bytes that the znodes in memory may take */
    uint64_t spare_content;        /* So many bytes of content are kept anyway, to spare small trees the second pass. */
    uint64_t sweep_bytes;          /* Znodes are paged out whenever they may have grown by so much. */
    const struct scratch *scratch; /* borrowed until excerpt_free; each pass writes it from its beginning */
};

struct excerpt;

struct excerpt *excerpt_new(const struct excerpt_options *options);
void excerpt_free(struct excerpt *excerpt); /* NULL is allowed */

/* The functions below return ERR_OK, ERR_TOO_BIG if a maximum is exceeded, or an error of the scratch file or of the
 * loader. After an error the excerpt can only be freed. */

/* Takes the next bytes of the snapshot. No bytes end it. A pass without any bytes begins with the empty tree. */
int excerpt_load(struct excerpt *excerpt, struct bytes part);
uint64_t excerpt_zxid(const struct excerpt *excerpt); /* of the ended snapshot, or of the last entry */
/* Applies the next entry, whose encoding has `len` bytes. */
int excerpt_apply(struct excerpt *excerpt, const struct entry *entry, size_t len);
/* Ends a pass. *state is NULL if a second pass is needed. Otherwise it is the caller's, and has the path as far as it
 * exists, all that is below it, and all names of those files. Other directories lack children, the content of other
 * znodes may be zeros, and the state takes no more entries. */
int excerpt_finish(struct excerpt *excerpt, struct state **state);

#endif
