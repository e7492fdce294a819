/* token_log.h - says in the log why a name's tokens were refused, because the caller gets only an errno. */
#ifndef PACT_TOKEN_LOG_H
#define PACT_TOKEN_LOG_H

#include "fs/client/text/token.h"

/* Logs the refusal, unless many have been logged in the last minute. Any thread may call it. */
void token_log_refusal(struct bytes name, const char *reason);
/* Works like token_parse, and logs a refusal. */
int token_parse_logged(const char *name, struct token_name *to);

#endif
