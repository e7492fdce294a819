/* superseded.h - reads the mark that a replica leaves when its ensemble has gone on without its data directory. */
#ifndef PACT_SUPERSEDED_H
#define PACT_SUPERSEDED_H

#include <stdbool.h>

/* Changes nothing in the directory. Returns false if the store cannot be read. */
bool is_marked_superseded(const char *directory);

#endif
