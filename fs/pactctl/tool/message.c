/* Prints the error messages of all commands. */
#include <stdarg.h>
#include <stdio.h>

#include "fs/pactctl/tool/pactctl.h"
#include "replica/os/stderr_line.h"

size_t usage_line;

__attribute__((format(printf, 2, 0))) static void complain(size_t line, const char *format, va_list arguments)
{
    char prefix[48] = "pactctl";
    if (line != 0)
        snprintf(prefix, sizeof prefix, "pactctl: line %zu", line);
    stderr_vline(prefix, format, arguments);
}

int fail(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    complain(0, format, arguments);
    va_end(arguments);
    return EXIT_FAILED;
}

int usage(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    complain(usage_line, format, arguments);
    va_end(arguments);
    return EXIT_USAGE;
}
