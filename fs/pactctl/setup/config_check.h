/* config_check.h - tests settings with `pactd --check`, before a replica is stopped for those settings. */
#ifndef PACT_CONFIG_CHECK_H
#define PACT_CONFIG_CHECK_H

#include "fs/pactctl/setup/host.h"

#define CONFIG_CHECK_REFUSAL "the settings have not passed pactd --check, so nothing was changed"

/* Returns EXIT_DONE if pactd accepts this text for pactd.conf. Otherwise it prints the reason, and returns EXIT_FAILED.
 */
int config_check(const struct host *host, const char *text);

/* These two return whether the test has passed. pactd writes its warnings and its reason to `messages_fd`. */
bool config_check_text(const struct host *host, const char *text, int messages_fd);
/* `options` end with NULL. With `host` NULL, a single local member stands in, and the files are read with the caller's
 * permissions. */
bool config_check_options(const struct host *host, const char *const *options, int messages_fd);

#endif
