/* token_warning.h - only a mount reads the tokens in a name, so pactctl warns of them. */
#ifndef PACT_TOKEN_WARNING_H
#define PACT_TOKEN_WARNING_H

#include "proto/request.h"

/* Warns if the last name of a path has a token, and names the options of `create` that have the token's effect. */
void token_warn(struct where at);

#endif
