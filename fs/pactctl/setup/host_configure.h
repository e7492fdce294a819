/* host_configure.h - `host configure`: checks new settings, writes them to pactd.conf, and restarts the replica. */
#ifndef PACT_HOST_CONFIGURE_H
#define PACT_HOST_CONFIGURE_H

#include "fs/pactctl/tool/pactctl.h"

/* `path` has the settings, and "-" means standard input. `patience_ms` limits each wait for the members; 0 is the
 * default. Returns an exit code. After a failure, pactd.conf is as before. */
int host_configure(struct tool *tool, const char *path, bool only_checks, uint64_t patience_ms);

#endif
