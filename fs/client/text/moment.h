/* moment.h - parses a point in the tree's history, as a user writes it. */
#ifndef PACT_CLIENT_MOMENT_H
#define PACT_CLIENT_MOMENT_H

#include <stdbool.h>

#include "proto/query.h"

/* Accepts a zxid ("21474836498" or "0x500000012") or an age ("-10m", see proto/base/quantity.h). Returns ERR_OK or
 * ERR_INVALID. */
int moment_parse(const char *text, struct moment *moment);
/* Returns whether the text is an age, which means a different moment each time it is parsed. */
bool moment_is_relative(const char *text);

#endif
