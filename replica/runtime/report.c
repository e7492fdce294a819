#include "replica/runtime/report.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "proto/text.h"
#include "replica/net/clock.h"

static const char *const names[] = {"error", "warn", "info", "debug"};
static atomic_int shown = REPORT_INFO;

bool report_parse_level(const char *name, enum report_level *level)
{
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcasecmp(name, names[i]) == 0) {
            *level = (enum report_level)i;
            return true;
        }
    return false;
}

void report_set_level(enum report_level level)
{
    atomic_store(&shown, (int)level);
}

/* Writes the line with one call, so that lines of several threads do not mix. The text is escaped, so that a name
 * from a client cannot forge log lines. */
void report(enum report_level level, const char *format, ...)
{
    if ((int)level > atomic_load(&shown))
        return;
    const struct timespec now = clock_wall();
    struct tm utc;
    gmtime_r(&now.tv_sec, &utc);
    char text[1024], line[TEXT_ESCAPED_BYTES * sizeof text];
    size_t len = strftime(line, sizeof line, "%Y-%m-%dT%H:%M:%S", &utc);
    len += (size_t)snprintf(line + len, sizeof line - len, ".%03ldZ %s ", now.tv_nsec / 1000000, names[level]);
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    len += text_escape(text, "", line + len, sizeof line - len);
    line[len++] = '\n';
    ssize_t written = write(STDERR_FILENO, line, len);
    (void)written; /* nowhere else to say it */
}
