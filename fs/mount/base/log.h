/* log.h - one line an event: to stderr in the foreground, to syslog in the background. */
#ifndef PACT_LOG_H
#define PACT_LOG_H

#include <stdbool.h>
#include <syslog.h>

/* Sends all further lines to syslog. */
void log_to_syslog(const char *name);
/* Redirects descriptors 0, 1 and 2 to /dev/null in this thread's descriptor table, so that a parent that reads our
 * output to its end does not wait for us. Returns false on failure. */
bool log_leave_standard(void);
/* Logs a line at a level of syslog(3), such as LOG_INFO. The level reaches the journal in the foreground too. */
void log_at(int level, const char *format, ...) __attribute__((format(printf, 2, 3)));
#define log_line(...) log_at(LOG_WARNING, __VA_ARGS__)
/* Counts a line about a refused call, and returns whether the line may be logged. So no caller can fill the log. */
bool log_admits_refusal(void);

#endif
