/* states.h - the only functions that change a state of a descriptor or of a bare truncation. Each function asserts that
 * its table in states.c has the transition. A state may always follow itself. pending_enter does the same for the state
 * of a version, and check.c asserts which states exist together. Only this folder and its unit tests include it. */
#ifndef PACT_WRITTEN_STATES_H
#define PACT_WRITTEN_STATES_H

#include "fs/mount/buffer/machine.h"

void progress_enter(struct descriptor *reader, enum progress next);
void scan_enter(struct descriptor *reader, enum scan next);
void rewrite_enter(struct descriptor *writer, enum rewrite next);
void pass_enter(struct descriptor *writer, enum pass_state next);
void user_enter(struct descriptor *descriptor, enum user next);
void loss_enter(struct descriptor *descriptor, enum loss_state next);
void truncation_enter(struct pending_version *version, enum truncation_state next);

#endif
