/* exit_code.h - the statuses by which a script tells a conflict from a missing znode. */
#ifndef PACT_EXIT_CODE_H
#define PACT_EXIT_CODE_H

#include <stdbool.h>

/* The option --exit-code of the commands that read or change one znode. */
extern bool tells_cause;
#define EXIT_CODE_OPTION                                                                                               \
    {                                                                                                                  \
        "--exit-code", OPTION_FLAG(tells_cause), "exit with 3 after a conflict, and with 4 if the znode is missing"    \
    }
/* Returns the exit code for an error of a znode. */
int exit_code_of(int code);

#endif
