/* log_print.h - prints a change for `pactctl log`. */
#ifndef PACT_LOG_PRINT_H
#define PACT_LOG_PRINT_H

#include "proto/audit.h"

void log_print_line(const struct audit_change *change);
void log_print_json(const struct audit_change *change);

#endif
