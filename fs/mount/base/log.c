#include "fs/mount/base/log.h"

#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/text.h"
#include "proto/os/clock.h"
#include "proto/os/log_queue.h"
#include "proto/os/stderr_line.h"

static _Atomic bool syslogging;

void log_to_syslog(const char *name)
{
    openlog(name, LOG_PID, LOG_DAEMON);
    syslogging = true;
}

bool log_leave_standard(void)
{
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int standard = 0; standard <= 2 && null >= 0; standard++)
        dup2(null, standard);
    if (null > 2)
        close(null);
    return null >= 0;
}

void log_at(int level, const char *format, ...)
{
    char text[512], line[TEXT_ESCAPED_BYTES * sizeof text];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (syslogging) {
        text_escape(text, "", line, sizeof line);
        log_queue_syslog(level, line);
    } else {
        stderr_log(level, "pactfs", "%s", text);
    }
}

bool log_admits_refusal(void)
{
    enum { LINES_A_MINUTE = 30, MINUTE_MS = 60000 };
    static _Atomic uint64_t last_minute, lines;
    const uint64_t minute = clock_ms() / MINUTE_MS;
    if (atomic_exchange(&last_minute, minute) != minute)
        atomic_store(&lines, 0);
    return atomic_fetch_add(&lines, 1) < LINES_A_MINUTE;
}
