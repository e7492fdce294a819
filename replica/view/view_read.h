/* view_read.h - installs the records of replica/state/view.h in a mount's view. */
#ifndef PACT_VIEW_VIEW_READ_H
#define PACT_VIEW_VIEW_READ_H

#include "replica/state/view.h"

struct state *view_new(void); /* Returns a view at zxid 0 with only a partial root. Free it with state_free. */

/* What a step contained apart from the tree. Initialize it with {0}, and free it with view_step_free. */
struct view_step {
    struct data
        *body; /* The caller sets it to the body of the request that view_step_number names, or NULL. Borrowed. */
    struct leaving *leaving; /* The caller sets it if the mount ever unsubscribes (replica/view/leaving.h). Borrowed. */
    const struct held_contents *held; /* The caller sets it while a new view is loaded (held.h). Borrowed. */
    uint64_t last_id;                 /* the file of a VIEW_LAST_CONTENT, or 0 */
    struct data *last_content;        /* counted */
    struct changes changes;           /* cleared by each view_install */
    bool answered;                    /* `result` is set, and answers the session's request `number`. */
    uint64_t number;
    struct result result;
    uint64_t *answers; /* the numbers of the VIEW_ANSWER records */
    size_t answer_count, answer_capacity;
    struct view_bytes missed; /* the step's VIEW_MISSED records, checked */
    bool missed_end;          /* the step has VIEW_MISSED_END */
    /* The files whose link count or readability the step has changed. If the cause is a name that the key may not see,
     * `changes` has nothing about it. */
    uint64_t *relinked;
    size_t relinked_count, relinked_capacity;
    uint64_t *lifted;
    size_t lifted_count, lifted_capacity;
};
void view_step_free(struct view_step *step);

/* Sets *len to the length of the first step in bytes, or to 0 if it is incomplete. Returns ERR_OK or ERR_CORRUPT. */
int view_step_len(struct bytes records, size_t *len);
/* Returns the number of the session's request whose entry made a complete step, or 0. */
uint64_t view_step_number(struct bytes step_records, uint64_t session);
/*
 * Installs one step, and validates all input. Returns ERR_OK, ERR_CORRUPT or ERR_BAD_FORMAT. After an error the view
 * can only be freed.
 */
int view_install(struct state *view, struct bytes step_records, struct view_step *step);

/*
 * Decodes the first VIEW_MISSED record into *changes, which is cleared first, and removes it from *records. Returns
 * false at the end or if the record is malformed.
 */
bool view_next_missed(struct bytes *records, struct changes *changes);

bool state_is_view(const struct state *state);
/* These two return the number of names in a state, and the estimated bytes that a view needs for them. */
uint64_t state_names_here(const struct state *state);
uint64_t state_view_bytes(const struct state *state);
/* Returns the znode after `node`, the first one after NULL, and NULL after the last. It visits the same znodes as
 * state_each_node, but parents first. That is several times faster in a view, whose nodes lie in memory as listed. */
const struct node *view_next_node(const struct state *view, const struct node *node);
bool node_is_partial(const struct node *node); /* true only for a directory in a view */
/* Replaces the content of a large file by a placeholder. */
void view_drop_content(struct state *view, uint64_t id);

/* Puts a znode, or a hard link, into a view; it is the view's then, also after an error. `names`: how
 * many a file has, wherever they are; 0: one. ERR_OK, also if there is no such directory any more, or ERR_CORRUPT. */
int view_put(struct state *view, struct node *fresh, uint64_t parent_id, uint32_t names);

/* Returns the session for which the view was loaded, or 0. That session may have ended. */
uint64_t view_own_session(const struct state *view);

#endif
