#include "proto/os/stderr_line.h"

#include <syslog.h>

#include "proto/base/memory.h"
#include "proto/base/text.h"
#include "proto/os/log_queue.h"
#include "proto/os/service.h"

__attribute__((format(printf, 3, 0))) static void write_line(int level, const char *prefix, const char *format,
                                                             va_list arguments)
{
    char *text;
    /* clang-tidy 14 confuses this va_list with that of another call. */
    if (vasprintf(&text, format, arguments) < 0) /* NOLINT(clang-analyzer-valist.Uninitialized) */
        abort();
    char *line = mem_format("%s: %s", prefix, text);
    const size_t cap = TEXT_ESCAPED_BYTES * strlen(line) + 1;
    char *escaped = mem_alloc(cap);
    text_escape(line, "", escaped, cap);
    char *whole = mem_format("%s%s\n", service_log_prefix(level), escaped);
    log_queue_stderr(whole, strlen(whole));
    free(whole);
    free(escaped);
    free(line);
    free(text);
}

void stderr_vline(const char *prefix, const char *format, va_list arguments)
{
    write_line(LOG_ERR, prefix, format, arguments);
}

void stderr_log(int level, const char *prefix, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    write_line(level, prefix, format, arguments);
    va_end(arguments);
}

void stderr_line(const char *prefix, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    stderr_vline(prefix, format, arguments);
    va_end(arguments);
}
