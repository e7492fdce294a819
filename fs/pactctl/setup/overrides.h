/* overrides.h - lays the settings of `host configure` over the text of pactd.conf.
 *
 * The text itself records the overrides. A comment marks each added line, and a line that an override contradicts
 * becomes a comment. So when an override is no longer given, the earlier line returns. */
#ifndef PACT_OVERRIDES_H
#define PACT_OVERRIDES_H

#include <stddef.h>

enum { OVERRIDES_MAX = 64 }; /* pactd has fewer settings. */

struct config_line {
    const char *text;   /* borrowed */
    char *parts;        /* owns the name and the value */
    char *name, *value; /* The name is NULL unless the line has a valid setting. */
};

struct overrides {
    struct config_line list[OVERRIDES_MAX];
    size_t count;
    const char *kept_name; /* borrowed; may be NULL */
};

/* Splits a text in the format of pactd.conf, which the result borrows. Returns EXIT_DONE, or prints a message and
 * returns EXIT_USAGE. Call overrides_free even after a failure. */
int overrides_parse(struct overrides *overrides, char *text);
/* Makes overrides_apply leave this one setting as it is. Returns the borrowed value that is then ignored, or NULL. */
const char *overrides_keep(struct overrides *overrides, const char *name);
/* Returns `config` with these overrides in place of the earlier ones. The caller frees the text. */
char *overrides_apply(const struct overrides *overrides, const char *config);
/* Returns the earlier line that a comment of overrides_apply preserves, or else the line itself. */
const char *overrides_unwrap(const char *line);
void overrides_free(struct overrides *overrides);

#endif
