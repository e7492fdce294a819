/* service.h - what a program says to a service manager such as systemd. Without a manager, nothing happens. The
 * protocols are those of sd_notify(3) and sd-daemon(3). They are written here, so that pactfs needs no libsystemd on
 * other systems. Any thread. */
#ifndef PACT_SERVICE_H
#define PACT_SERVICE_H

#include <stdbool.h>

/* Returns whether a manager has started this very process and waits for its notifications. The result is false in a
 * process that has only inherited the environment of a service. */
bool service_is_main(void);

/* Sends lines such as "READY=1" or "STATUS=text" to the manager. A failure is ignored. */
void service_notify(const char *text);

/* Returns the text with which a line on standard error must begin to have this level of syslog(3), such as "<4>".
 * The text is empty unless standard error is the journal. */
const char *service_log_prefix(int level);

#endif
