/* moment.h - a moment of the past, as people write it. */
#ifndef PACT_CLIENT_MOMENT_H
#define PACT_CLIENT_MOMENT_H

#include <stdbool.h>

#include "proto/query.h"

/* A zxid, "21474836498" or "0x500000012", or how long ago, "-10m" (proto/quantity.h). ERR_OK or ERR_INVALID. */
int moment_parse(const char *text, struct moment *moment);
/* Whether such a text means another moment each time. */
bool moment_is_relative(const char *text);

#endif
