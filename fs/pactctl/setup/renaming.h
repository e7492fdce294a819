/* renaming.h - pairs of an old and a new address, and their effect on the text of the file `servers`. */
#ifndef PACT_RENAMING_H
#define PACT_RENAMING_H

#include "replica/state/base/membership.h"

/* Replaces a host, or a HOST:CLIENTPORT. */
struct renaming {
    char from[MEMBER_PLACE_BYTES], to[MEMBER_PLACE_BYTES];
};

struct renamings {
    struct renaming list[LIMIT_ENSEMBLE];
    size_t count;
};

/* Parses hosts in the form OLD=NEW, and modifies `pairs`. Returns EXIT_DONE, or prints a message and returns
 * EXIT_USAGE. */
int renamings_parse(struct renamings *renamings, size_t count, char **pairs);
/* Returns the pair for the address at the start of the text, or NULL. */
const struct renaming *renamings_find(const struct renamings *renamings, const char *text);
/* Returns whether the text of a file `servers`, which may be NULL, has this host or HOST:PORT. */
bool servers_have(const char *servers, const char *address);
/* Returns that text with the new addresses. The caller frees the result. */
char *servers_renamed(const char *servers, const struct renamings *renamings);

#endif
