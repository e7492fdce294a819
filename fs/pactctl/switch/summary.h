/* summary.h - prints the result of from-zookeeper or to-zookeeper, as text or as JSON. */
#ifndef PACT_SWITCH_SUMMARY_H
#define PACT_SWITCH_SUMMARY_H

#include "fs/pactctl/switch/switch.h"

/* After a failure, it prints only what -n has found out. */
void summary_print(struct switch_run *run, int code);

#endif
