/* zoo_settings.h - the table that says what becomes of each of ZooKeeper's settings in a switch. It covers the releases
 * 3.4 to 3.10. The names are those of properties.h. */
#ifndef PACT_SWITCH_ZOO_SETTINGS_H
#define PACT_SWITCH_ZOO_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>

enum zoo_fate {
    FATE_CARRIED,  /* The conversion or settings.c carries it over. */
    FATE_HARMLESS, /* Nobody will miss it. */
    FATE_LOST,     /* The operator is told. */
};

enum zoo_sasl { ZOO_SASL_PASSWORDS = 1, ZOO_SASL_KERBEROS = 2 };

struct zoo_setting {
    enum zoo_fate fate;
    const char *names;   /* patterns of fnmatch, separated by blanks */
    const char *reason;  /* FATE_HARMLESS: why; FATE_LOST: what pactd does instead */
    const char *target;  /* FATE_CARRIED: the setting of pactd.conf, or NULL if the conversion uses the value */
    const char *neutral; /* FATE_LOST: patterns for the values with which nothing is lost, in any case; or NULL */
    bool is_vital;       /* Without it, access widens or clients cannot work. Its loss is a refusal. */
    bool needs_tls;      /* It has no effect without a port for TLS. */
    unsigned needs_sasl; /* It is vital only if the JAAS file may offer this enum zoo_sasl; or 0 */
};

extern const struct zoo_setting zoo_settings[];
extern const size_t zoo_setting_count;

/* Returns the first row that matches, or NULL. */
const struct zoo_setting *zoo_setting_find(const char *name);
/* Returns whether nothing is lost with this value. */
bool zoo_setting_is_neutral(const struct zoo_setting *setting, const char *value);

#endif
