/* options_internal.h - between options.c, which reads names and values, and options_zookeeper.c, which checks some. */
#ifndef PACT_OPTIONS_INTERNAL_H
#define PACT_OPTIONS_INTERNAL_H

#include "replica/pactd/options.h"

/* As given; NULL: not given. */
struct raw {
    char *id, *data, *ensemble, *key, *config, *log_level, *state_version, *silence, *snapshot_every, *listen;
    char *zookeeper, *zookeeper_timeouts, *zookeeper_plain, *zookeeper_super, *zookeeper_as, *zookeeper_tls;
    char *zookeeper_cert, *zookeeper_cert_key, *zookeeper_ca, *first_epoch, *http, *http_locks, *restore;
    char *history, *history_size, *adopt, *recover;
};

/* A value that cannot be used: ends the process. It is named by its line in the file, or as an option. */
__attribute__((format(printf, 2, 3), noreturn)) void value_error(const char *name, const char *format, ...);

/* Of a setting that is "yes" or "no"; not given: no. */
bool take_flag(const char *name, const char *value);

/* All of them that begin with "zookeeper"; where this replica listens is known. */
void options_take_zookeeper(const struct raw *raw, struct options *options);

#endif
