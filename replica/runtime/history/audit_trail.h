/*
 * audit_trail.h - writes changes into the trail, and answers a QUERY_AUDIT from its records.
 *
 * The body of a record is the encoded item. For a change of a file with hard links, the file's paths follow, each with
 * a NUL. A record says nothing about rights, so only a principal that may read the whole tree gets any.
 *
 * The functions are pure.
 */
#ifndef PACT_AUDIT_TRAIL_H
#define PACT_AUDIT_TRAIL_H

#include "replica/runtime/history/audit_page.h"
#include "replica/runtime/history/trail.h"

struct audit_recorder;

struct audit_recorder *audit_recorder_new(struct audit_trail *trail); /* The trail is borrowed. Never returns NULL. */
void audit_recorder_free(struct audit_recorder *recorder);
/* Call these two around state_apply. What exceeds LIMIT_TRAIL_STEPS or LIMIT_TRAIL_NAMES becomes a gap. */
void audit_recorder_before(struct audit_recorder *recorder, const struct state *state, const struct entry *entry);
void audit_recorder_after(struct audit_recorder *recorder, const struct state *state, const struct entry *entry,
                          const struct result *result, const struct changes *changes);

/*
 * Adds to a new page the changes between `since` and the oldest state of the history, and says in the page's end which
 * ones are missing. since.ns is a stamp. The image must end at that state, and must outlive the page.
 */
void audit_trail_recall(struct audit_page *page, struct bytes image, struct moment since, const struct state *oldest);

#endif
