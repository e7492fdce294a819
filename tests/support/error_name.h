/* error_name.h - the name of an error code, such as "NO_NODE", for the reports of tests. */
#ifndef PACT_SUPPORT_ERROR_NAME_H
#define PACT_SUPPORT_ERROR_NAME_H

#include "proto/base/errors.h"
#include <stddef.h>

static inline const char *error_name(int code)
{
    static const char *const names[] = {
#define X(name, code, number, text) [code] = #name,
        ERROR_TABLE(X)
#undef X
    };
    return code >= 0 && (size_t)code < sizeof names / sizeof *names && names[code] != NULL ? names[code] : "UNKNOWN";
}

#endif
