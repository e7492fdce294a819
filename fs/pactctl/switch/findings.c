#include "fs/pactctl/switch/findings.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#include "fs/job/message.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"

enum { SHOWN = 20 };

void findings_accept(struct findings *findings, const char *names)
{
    char *copy = mem_text(names);
    if (findings->accepted == NULL)
        findings->accepted = mem_check(json_object());
    text_tighten(copy, ",");
    for (char *rest = copy; rest != NULL;)
        json_object_set_new_nocheck(findings->accepted, strsep(&rest, ","), json_true());
    free(copy);
}

__attribute__((format(printf, 4, 0))) static void print_finding(struct findings *findings, enum finding kind,
                                                                const char *name, const char *format, va_list arguments)
{
    assert(kind != DOUBT || name != NULL);
    if (kind == DOUBT && (findings->is_forced || json_object_get(findings->accepted, name) != NULL))
        kind = WARNING;
    const uint64_t earlier = kind == WARNING ? findings->warnings++ : findings->refusals++;
    if (!findings->lists_all && earlier >= SHOWN) {
        if (earlier == SHOWN)
            fail("further %s are not shown; -n lists them all", kind == WARNING ? "warnings" : "refusals");
        return;
    }
    char *text;
    const int len = vasprintf(&text, format, arguments);
    mem_check(len >= 0 ? text : NULL);
    if (kind == DOUBT)
        fail("%s (--accept %s or -f goes on)", text, name);
    else
        fail("%s%s", kind == WARNING ? "warning: " : "", text);
    free(text);
}

void findings_add(struct findings *findings, enum finding kind, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    print_finding(findings, kind, NULL, format, arguments);
    va_end(arguments);
}

void findings_add_named(struct findings *findings, enum finding kind, const char *name, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    print_finding(findings, kind, name, format, arguments);
    va_end(arguments);
}

void findings_free(struct findings *findings)
{
    json_decref(findings->accepted);
    findings->accepted = NULL;
}

int findings_code(const struct findings *findings)
{
    return findings->refusals > 0 ? EXIT_FAILED : EXIT_DONE;
}
