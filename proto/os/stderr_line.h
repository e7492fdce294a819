/* stderr_line.h - the messages that all three programs write to standard error. A message can quote names that other
 * users chose, so the whole text goes through text_escape here. Callers pass names as they are. Any thread. */
#ifndef PACT_STDERR_LINE_H
#define PACT_STDERR_LINE_H

#include <stdarg.h>

/* Writes "PREFIX: TEXT" and a newline. The text can have any length, and always stays one line. */
__attribute__((format(printf, 2, 3))) void stderr_line(const char *prefix, const char *format, ...);
__attribute__((format(printf, 2, 0))) void stderr_vline(const char *prefix, const char *format, va_list arguments);
/* In the journal, the two functions above log errors. This function takes a level of syslog(3) instead, such as
 * LOG_INFO. */
__attribute__((format(printf, 3, 4))) void stderr_log(int level, const char *prefix, const char *format, ...);

#endif
