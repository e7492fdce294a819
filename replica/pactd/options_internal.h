/*
 * options_internal.h - shared by settings.c, which reads the settings, and the files that check their values.
 */
#ifndef PACT_OPTIONS_INTERNAL_H
#define PACT_OPTIONS_INTERNAL_H

#include "replica/pactd/options.h"

/* The unchecked values of the settings that are texts. A setting that was not given is NULL. */
struct raw {
    char *id, *data, *ensemble, *key, *config, *log_level, *listen, *http, *restore;
    char *zookeeper, *zookeeper_timeouts, *zookeeper_super, *zookeeper_as, *zookeeper_tls, *zookeeper_max_write;
    char *zookeeper_cert, *zookeeper_cert_key, *zookeeper_ca, *zookeeper_crl, *zookeeper_words, *zookeeper_ensemble;
    char *zookeeper_sasl, *zookeeper_keytab, *zookeeper_sasl_remove, *zookeeper_sasl_super;
    char *saved_members;     /* It is no setting: see CONFIG_SETUP_MARK. */
    uint8_t recover_repeats; /* the lines with `recover` in the file after the first */
    bool check;
};

/* Fills in `raw`, whose values then last as long as the process. Handles --help and --version. */
void settings_read(int argc, char **argv, struct raw *raw);
/* Then stores the other settings in `options`. A wrong value ends the process. */
void settings_convert(struct options *options);
/* Returns whether a setting for a repair is given, with any value. */
bool settings_ask_for_repair(void);
/* Returns whether a setting is in the file or in the environment, where the next start will find it again. */
bool setting_persists(const char *name);

/* Reports an error that is not about a single value, and exits with status 2. */
__attribute__((format(printf, 1, 2), noreturn)) void usage_error(const char *format, ...);
/* Reports an invalid value and exits with status 2. The message names the option, the variable or the line. */
__attribute__((format(printf, 2, 3), noreturn)) void value_error(const char *name, const char *format, ...);

/* Parses a time from `low` to `high` ms, in which a number without a unit means milliseconds. */
bool milliseconds_parse(struct bytes text, uint32_t low, uint32_t high, uint32_t *ms);

/* Returns the id that the setting `id` gives: a number, or "ordinal". Any other value ends the process. */
uint32_t identity_given(const char *setting);
/* Returns the id of the only member that has this host's name, or ends the process. */
uint32_t identity_by_name(const struct options *options);
/* Returns whether `host` is this host's name, up to the first dot. The name localhost does not count. */
bool identity_is_host_name(const char *host);

/* Checks all settings that begin with "zookeeper". options->listen must already be set. */
void options_take_zookeeper(const struct raw *raw, struct options *options);

#endif
