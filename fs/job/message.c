#include "fs/job/message.h"

#include <stdarg.h>
#include <stdlib.h>

#include "proto/os/stderr_line.h"

static const char *program = "pactctl";

void message_set_program(const char *name)
{
    program = name;
}

int fail(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    stderr_vline(program, format, arguments);
    va_end(arguments);
    return EXIT_FAILED;
}

int usage(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    stderr_vline(program, format, arguments);
    va_end(arguments);
    return EXIT_USAGE;
}

int usage_if(char *message)
{
    const int code = message != NULL ? usage("%s", message) : EXIT_DONE;
    free(message);
    return code;
}
