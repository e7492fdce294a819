/* past.h - the tree as it was: built beside the living one from a snapshot and the log after it, for who asks for it.
 *
 *   the loop reads a slice from the disk ─► a worker loads or applies it ─► slice … ─► the state is there
 *
 * So serving goes on between slices. One at a time: it takes the memory of a second tree. */
#ifndef PACT_PAST_H
#define PACT_PAST_H

#include "replica/runtime/runtime.h"

struct past;

/* Starts building the state after the last entry that is neither above `zxid` nor stamped after `ns` (0 means no
 * bound). Returns ERR_OK, or fills `text` and returns ERR_TOO_MANY (another past state is open), ERR_NO_NODE (the log
 * does not go back so far), ERR_CORRUPT or ERR_IO. */
int past_open(struct replica *replica, uint64_t zxid, int64_t ns, struct past **past, char *text, size_t text_len);
/* Returns whether building has ended. *code is then ERR_OK, or the reason why it failed. */
bool past_is_over(const struct past *past, int *code);
struct state *past_state(struct past *past); /* borrowed; its cursors end before past_close */
void past_close(struct past *past);          /* at any time; NULL is allowed */

#endif
