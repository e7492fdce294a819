/*
 * options_internal.h - shared by options.c, which reads all settings, and options_zookeeper.c, which checks those for
 * ZooKeeper clients.
 */
#ifndef PACT_OPTIONS_INTERNAL_H
#define PACT_OPTIONS_INTERNAL_H

#include "replica/pactd/options.h"

/* The unchecked values of the settings. A setting that was not given is NULL. */
struct raw {
    char *id, *data, *ensemble, *key, *config, *log_level, *state_version, *silence, *snapshot_every, *listen;
    char *zookeeper, *zookeeper_timeouts, *zookeeper_plain, *zookeeper_super, *zookeeper_as, *zookeeper_tls;
    char *zookeeper_cert, *zookeeper_cert_key, *zookeeper_ca, *first_epoch, *http, *http_locks, *restore;
    char *history, *history_size, *adopt, *recover;
};

/* Reports an invalid value and exits with status 2. The message names the line of the file, or the option. */
__attribute__((format(printf, 2, 3), noreturn)) void value_error(const char *name, const char *format, ...);

/* Parses a setting that is "yes" or "no", where NULL means "no". Any other value ends the process. */
bool take_flag(const char *name, const char *value);

/* Checks all settings that begin with "zookeeper". options->listen must already be set. */
void options_take_zookeeper(const struct raw *raw, struct options *options);

#endif
