/* capture.h - runs another program for its output. */
#ifndef PACT_CAPTURE_H
#define PACT_CAPTURE_H

#include <stddef.h>

/* Runs a command, which ends with NULL, and discards its error output. `input` is the descriptor of its input, or -1
 * for none. Returns *len bytes and a '\0', which the caller frees. Returns NULL if the command cannot run, or exits
 * with a status above `highest_status`. */
char *capture_output(const char *const *command, int input, int highest_status, size_t *len);

#endif
