/*
 * excerpt.h - one directory of an earlier state, built from a snapshot and the entries after it.
 *
 * The result of an entry may depend on any znode, so all entries are applied. To save memory, the rest of the tree is
 * kept in a scratch file meanwhile (pager.h), without its content.
 *
 * Which znodes end up in the directory is known only after the last entry. If the content of one of them was dropped by
 * then, the caller must feed the same snapshot and entries a second time.
 */
#ifndef PACT_EXCERPT_H
#define PACT_EXCERPT_H

#include "replica/state/base/spill.h"
#include "replica/state/state.h"

struct excerpt_options {
    struct bytes path;   /* the path from the root, which is copied */
    uint32_t depth;      /* see query.depth */
    uint64_t max_answer; /* maximum bytes of an answer with the whole directory; 0 means no limit */
    uint64_t max_memory; /* maximum bytes of the znodes in memory */
    /* This many bytes of content are kept in any case, so that small trees need no second pass. */
    uint64_t spare_content;
    uint64_t sweep_bytes;          /* Znodes are paged out whenever their memory may have grown by this many bytes. */
    const struct scratch *scratch; /* borrowed until excerpt_free; each pass writes it from its beginning */
};

struct excerpt;

struct excerpt *excerpt_new(const struct excerpt_options *options);
void excerpt_free(struct excerpt *excerpt); /* NULL is allowed */

/* The functions below return ERR_OK, ERR_TOO_BIG if a maximum is exceeded, or an error of the scratch file or of the
 * loader. After an error the excerpt can only be freed. */

/*
 * Takes the next bytes of the snapshot. An empty `part` ends the snapshot. If the first part is empty, the pass begins
 * with an empty tree.
 */
int excerpt_load(struct excerpt *excerpt, struct bytes part);
/* Returns the zxid of the last applied entry, or else of the snapshot. */
uint64_t excerpt_zxid(const struct excerpt *excerpt);
/* Applies the next entry, whose encoding has `len` bytes. */
int excerpt_apply(struct excerpt *excerpt, const struct entry *entry, size_t len);
/* Works like excerpt_apply, and fills `result` and `changes` as state_apply does. */
int excerpt_replay(struct excerpt *excerpt, const struct entry *entry, size_t len, struct result *result,
                   struct changes *changes);
/*
 * Returns the state between two entries. Lookups by id or by name page znodes in, but lists of children are incomplete
 * and content may be zeros. The next entry may free any znode. A lookup that fails to page in finds nothing, and
 * excerpt_error then returns the reason.
 */
const struct state *excerpt_state(const struct excerpt *excerpt);
int excerpt_error(const struct excerpt *excerpt);
/*
 * Ends a pass. Sets *state to NULL if a second pass is needed. Otherwise the caller owns *state, which contains the
 * path as far as it exists, everything below the path, and all names of those files. Other directories lack children,
 * and the content of other znodes may be zeros. No more entries can be applied to the state.
 */
int excerpt_finish(struct excerpt *excerpt, struct state **state);

#endif
