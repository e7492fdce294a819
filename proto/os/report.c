#include "proto/os/report.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <syslog.h>
#include <time.h>

#include "proto/base/text.h"
#include "proto/os/clock.h"
#include "proto/os/log_queue.h"
#include "proto/os/service.h"

static const char *const names[] = {"error", "warn", "info", "debug"};
static const int syslog_levels[] = {LOG_ERR, LOG_WARNING, LOG_INFO, LOG_DEBUG};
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

void report_time(int64_t ns, char text[REPORT_TIME_BYTES])
{
    const uint64_t ms = ns > 0 ? (uint64_t)ns / 1000000 : 0;
    const time_t seconds = (time_t)(ms / 1000);
    struct tm utc;
    const size_t len = strftime(text, REPORT_TIME_BYTES, "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &utc));
    snprintf(text + len, REPORT_TIME_BYTES - len, ".%03uZ", (unsigned)(ms % 1000));
}

/* Writes the line with one call, so that lines of several threads do not mix. The text is escaped, so that a name
 * from a client cannot forge log lines. */
void report(enum report_level level, const char *format, ...)
{
    if ((int)level > atomic_load(&shown))
        return;
    char now[REPORT_TIME_BYTES], text[1024], line[TEXT_ESCAPED_BYTES * sizeof text];
    report_time(clock_wall_ns(), now);
    size_t len =
        (size_t)snprintf(line, sizeof line, "%s%s %s ", service_log_prefix(syslog_levels[level]), now, names[level]);
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    len += text_escape(text, "", line + len, sizeof line - len);
    line[len++] = '\n';
    log_queue_stderr(line, len);
}
