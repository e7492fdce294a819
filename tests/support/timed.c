#include "tests/support/timed.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* A status other than 0 means that an unmarked check has failed as well. */
static void fail_at_exit(int status, void *arg)
{
    (void)arg;
    if (status != 0)
        return;
    fflush(NULL);
    fputs("# only timed checks have failed\n", stderr);
    _exit(EXIT_FAILURE);
}

void timed_check(bool holds, const char *condition, const char *file, int line)
{
    static bool failed;
    if (holds)
        return;
    fprintf(stderr, "%s:%d: a timed check has failed: %s\n", file, line, condition);
    if (!failed && on_exit(fail_at_exit, NULL) != 0)
        abort();
    failed = true;
}
