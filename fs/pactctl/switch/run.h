/* run.h - the course of both commands: open the host, convert it, start its servers, and report. */
#ifndef PACT_SWITCH_RUN_H
#define PACT_SWITCH_RUN_H

#include "fs/pactctl/switch/switch.h"

/* `go` sets the run's outcome. Both functions return an exit code. */
int switch_command(struct tool *tool, bool is_way_back, char **words, int (*go)(struct switch_run *run));

#endif
