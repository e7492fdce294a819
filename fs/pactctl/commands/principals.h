/* principals.h - the steps of `pactctl grant`, for `pactctl invite`. Each function returns EXIT_DONE, or prints a
 * message and returns another exit code. */
#ifndef PACT_PACTCTL_PRINCIPALS_H
#define PACT_PACTCTL_PRINCIPALS_H

#include "fs/pactctl/tool/ask.h"

/* Reads NAME PATH r|rw into an OP_GRANT, which borrows the words. Returns an exit code, or WRONG_ARGUMENTS. */
int principal_parse_grant(char **words, struct request *request);
/* Says what a valid name is, and returns EXIT_USAGE. */
int principal_refuse_name(const char *name);
/* Opens a session and looks up a principal. *known says whether the principal exists. */
int principal_look_up(struct tool *tool, const char *name, bool *known, struct item_principal *info);
/* Fails unless the path is a directory. */
int principal_check_directory(struct tool *tool, const char *path);
/* Submits a grant, a revoke or a rekey. */
int principal_submit(struct tool *tool, const struct request *request, const char *name);
/* Prints the result of such a request. */
int principal_report(const struct tool *tool, const struct result *result, const char *name);

#endif
