/* watch_run.h - the command that `pactctl watch PATH -- COMMAND` runs for changes. */
#ifndef PACT_WATCH_RUN_H
#define PACT_WATCH_RUN_H

#include "fs/pactctl/tool/pactctl.h"
#include "fs/pactctl/tool/runner.h"

struct watch_run;

struct watch_run *watch_run_new(struct tool *tool, char *const *command); /* Call it before connecting. */
/* The client thread calls watch_run_note for each change, and watch_run_finish when no more will come. `event` must be
 * a static string. The paths are copied. */
void watch_run_note(struct watch_run *run, uint64_t zxid, const char *event, const char *path, const char *to);
void watch_run_finish(struct watch_run *run);
/* Runs the command for changes until no more can come or a signal arrives, then returns EXIT_DONE. Returns another exit
 * code if the command cannot be started. */
int watch_run_loop(struct watch_run *run);
int watch_run_free(struct watch_run *run, int code); /* Call it after tool_close. Returns `code`. */

#endif
