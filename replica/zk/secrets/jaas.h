/* jaas.h - reads the section "Server" of a JAAS file, as ZooKeeper uses it. The functions are pure. */
#ifndef PACT_ZK_JAAS_H
#define PACT_ZK_JAAS_H

#include <stdbool.h>
#include <stddef.h>

struct jaas_user {
    const char *name, *password;
};

/* All texts point into `strings`. */
struct jaas {
    struct jaas_user *users; /* from the options user_NAME="PASSWORD" */
    size_t count, capacity;
    const char *keytab;    /* from the option keyTab, or NULL */
    const char *principal; /* from the option beside keyTab; NULL if that is missing or "*" */
    bool has_kerberos;     /* A module is Krb5LoginModule, or has a keyTab. */
    bool lacks_section;    /* jaas_parse has failed only because there is no section "Server". */
    char *strings;
    size_t strings_bytes;
};

/*
 * Parses the text of a file. Returns false, with the line and the reason in `why`, if the text is malformed, has no
 * section "Server", or depends on Java's properties. The reason never quotes the text, which contains passwords. Call
 * jaas_free in either case.
 */
bool jaas_parse(const char *text, struct jaas *jaas, char *why, size_t why_len);
/* Returns a user's password, or NULL if there is no such user. If a user is listed twice, the last entry counts. */
const char *jaas_password(const struct jaas *jaas, const char *name, size_t name_len);
/* Overwrites the passwords and frees them. */
void jaas_free(struct jaas *jaas);

#endif
