/* config_check.h - tests a new text for pactd.conf, before a replica is stopped for that text. */
#ifndef PACT_CONFIG_CHECK_H
#define PACT_CONFIG_CHECK_H

#include "fs/pactctl/setup/host.h"

/* Returns EXIT_DONE if `pactd --check` accepts the text. Otherwise it prints the reason, and returns EXIT_FAILED. */
int config_check(const struct host *host, const char *text);

#endif
