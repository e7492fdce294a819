/* written_reload.h - a reload in the world of written_world.h. */
#ifndef PACT_TEST_WRITTEN_RELOAD_H
#define PACT_TEST_WRITTEN_RELOAD_H

#include <stdbool.h>
#include <stdint.h>

/* Exports the machine, and imports it into a new one. It asserts that the new machine has the same state, and that the
 * pause brings no commit nearer. Returns false, and does nothing, unless the machine is at rest. */
bool world_reload(uint64_t pause_ms);

#endif
