/* view_content.h - finds the data of a znode that a view receives (enum view_content). Only view_read.c includes it. */
#ifndef PACT_VIEW_CONTENT_H
#define PACT_VIEW_CONTENT_H

#include "replica/state/base/wire.h"
#include "replica/state/view.h"
#include "replica/view/view_read.h"

/* Reads the rest of a VIEW_NODE record. Returns ERR_OK and a node that the caller owns, or ERR_CORRUPT. */
int view_read_node(const struct state *view, enum view_content content, const struct view_step *step, struct reader *in,
                   struct node **fresh, uint64_t *parent);
/* Takes a VIEW_PIECE record. Returns ERR_OK or ERR_CORRUPT. */
int view_take_piece(struct state *view, struct reader *in);

#endif
