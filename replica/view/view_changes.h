/* view_changes.h - reads the records VIEW_CHANGE and VIEW_MISSED for view_read.c. */
#ifndef PACT_VIEW_CHANGES_H
#define PACT_VIEW_CHANGES_H

#include "replica/state/base/wire.h"
#include "replica/state/view.h"
#include "replica/view/view_read.h"

/* Consumes the next record. The payload is borrowed. Returns false if the record is incomplete. */
bool view_next_record(struct reader *in, uint8_t *kind, struct bytes *payload);

/* These take a record's payload, and return ERR_OK or ERR_CORRUPT. */
int view_take_change(struct reader *in, struct changes *changes);
int view_take_missed(struct bytes payload, struct view_step *step);

#endif
