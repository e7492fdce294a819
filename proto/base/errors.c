#include "proto/base/errors.h"

#include <stdarg.h>
#include <stdio.h>

struct row {
    int number;
    const char *text;
};

static const struct row rows[] = {
#define X(name, code, number, text) [code] = {number, text},
    ERROR_TABLE(X)
#undef X
};

static const struct row *row_of(int code)
{
    static const struct row unknown = {EIO, "unknown error"};
    if (code < 0 || (size_t)code >= sizeof rows / sizeof rows[0] || rows[code].text == NULL)
        return &unknown;
    return &rows[code];
}

const char *error_text(int code)
{
    return row_of(code)->text;
}

int error_errno(int code)
{
    return row_of(code)->number;
}

int error_say(int code, char *text, size_t text_len, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, text_len, format, arguments);
    va_end(arguments);
    return code;
}
