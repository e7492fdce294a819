/* Prints the error messages of all commands. */
#include <stdarg.h>
#include <stdlib.h>

#include "fs/pactctl/tool/pactctl.h"
#include "proto/os/stderr_line.h"

int fail(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    stderr_vline("pactctl", format, arguments);
    va_end(arguments);
    return EXIT_FAILED;
}

int usage(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    stderr_vline("pactctl", format, arguments);
    va_end(arguments);
    return EXIT_USAGE;
}

int usage_if(char *message)
{
    const int code = message != NULL ? usage("%s", message) : EXIT_DONE;
    free(message);
    return code;
}
