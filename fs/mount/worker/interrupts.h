/* interrupts.h - makes the kernel repeat an INTERRUPT for as long as its call waits.
 *
 * Most waits outlast a signal that the caller handles. The kernel reports only the first signal of a call, so a later,
 * fatal one would go unnoticed. But the kernel sends an INTERRUPT again if the reply is EAGAIN. Each wait therefore has
 * only to ask process_is_interrupted in its callback. */
#ifndef PACT_INTERRUPTS_H
#define PACT_INTERRUPTS_H

#include "fs/mount/base/mount.h"

/* Sends that reply after SIGNAL_POLL_MS. `unique` is the kernel's number for the INTERRUPT. */
void interrupts_repeat(struct mount *mount, uint64_t unique);

#endif
