/* output.h - writes a file atomically: it appears complete or not at all. */
#ifndef PACT_OUTPUT_H
#define PACT_OUTPUT_H

#include <stdio.h>

#include "proto/os/draft_file.h"

struct output {
    FILE *file;              /* The caller writes to this stream. */
    struct draft_file draft; /* Its path is NULL if the output is written in place. */
    ino_t replaced;          /* The file that had the name at the start, or 0. No other file is replaced. */
};

/* Opens an output. "-" is standard output, which must not be a terminal. A pipe or a device is written in place. Any
 * other file is replaced by output_keep, and has mode 0600 because it may contain secrets. Returns EXIT_DONE, or prints
 * a message and returns another exit code. After a failure there is nothing to close. */
int output_open(struct output *output, const char *name);
/* Each of these closes the output. output_keep returns EXIT_DONE once the file is durable under its name. Otherwise it
 * prints why, and discards the file as output_drop does. */
int output_keep(struct output *output);
void output_drop(struct output *output);

/* Creates a private directory unless it exists, and waits for its lock. Returns the descriptor that holds the lock, or
 * -1 after a message. */
int output_lock_directory(const char *path);

#endif
