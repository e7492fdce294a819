/* host_status.h - `host status`: describes this host from its own files and units, for configuration management. */
#ifndef PACT_HOST_STATUS_H
#define PACT_HOST_STATUS_H

#include "fs/pactctl/tool/pactctl.h"

/* It asks no replica. Returns an exit code. */
int host_status(struct tool *tool, char **words);

#endif
