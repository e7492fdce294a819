#include "fs/pactctl/switch/findings.h"

#include <stdarg.h>
#include <stdio.h>

#include "fs/job/message.h"
#include "proto/base/memory.h"

enum { SHOWN = 20 };

void findings_add(struct findings *findings, enum finding kind, const char *format, ...)
{
    if (kind == DOUBT && findings->is_forced)
        kind = WARNING;
    const uint64_t earlier = kind == WARNING ? findings->warnings++ : findings->refusals++;
    if (!findings->lists_all && earlier >= SHOWN) {
        if (earlier == SHOWN)
            fail("further %s are not shown; -n lists them all", kind == WARNING ? "warnings" : "refusals");
        return;
    }
    char *text;
    va_list arguments;
    va_start(arguments, format);
    const int len = vasprintf(&text, format, arguments);
    va_end(arguments);
    mem_check(len >= 0 ? text : NULL);
    fail("%s%s%s", kind == WARNING ? "warning: " : "", text, kind == DOUBT ? " (-f goes on)" : "");
    free(text);
}

int findings_code(const struct findings *findings)
{
    return findings->refusals > 0 ? EXIT_FAILED : EXIT_DONE;
}
