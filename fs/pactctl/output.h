/* output.h - a file that is there whole or not at all. */
#ifndef PACT_OUTPUT_H
#define PACT_OUTPUT_H

#include <stdio.h>

struct output {
    FILE *file;           /* to write to */
    char *path, *partial; /* where it goes, and where it grows: PATH.partial. NULL: it is written in place */
    int fd;               /* of `partial`; `file` owns it */
};

/* "-" is standard output, which may not be a terminal. A pipe or a device is written in place, anything else takes the
 * place of what had the name in output_keep. Mode 0600: it may have secrets. EXIT_DONE, or the exit code after a
 * message; then there is nothing to end. */
int output_open(struct output *output, const char *name);
/* Each ends it. Kept it is durable under its name on EXIT_DONE; else a message says why not, and it is dropped. */
int output_keep(struct output *output);
void output_drop(struct output *output);

#endif
