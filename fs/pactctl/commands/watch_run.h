/* watch_run.h - the command that `pactctl watch PATH -- COMMAND` runs for changes. */
#ifndef PACT_WATCH_RUN_H
#define PACT_WATCH_RUN_H

#include "fs/job/runner.h"
#include "fs/pactctl/tool/pactctl.h"

struct watch_run;

/* The times of --settle. Both are 0 without that option. */
struct settling {
    uint64_t quiet_ms, most_ms;
};

/* Call it before connecting. */
struct watch_run *watch_run_new(struct tool *tool, char *const *command, struct settling settling);
/* Any thread may call the next two. `event` must be a static string. The paths are copied. */
void watch_run_note(struct watch_run *run, uint64_t zxid, const char *event, const char *path, const char *to);
void watch_run_interrupt(void *run);
/* Runs the command for changes. Returns WATCH_INTERRUPTED after watch_run_interrupt, or when nothing is left to run at
 * `until_ms` (clock_boot_ms). Returns EXIT_DONE after a signal, and another exit code if the command cannot start. */
enum { WATCH_INTERRUPTED = -1 };
int watch_run_loop(struct watch_run *run, const uint8_t cluster[CLUSTER_ID_BYTES], uint64_t until_ms);
int watch_run_free(struct watch_run *run, int code); /* Call it after tool_close. Returns `code`. */

#endif
