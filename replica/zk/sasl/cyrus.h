/*
 * cyrus.h - authenticates ZooKeeper clients with Cyrus SASL, by DIGEST-MD5 or Kerberos (GSSAPI). Cyrus SASL has global
 * state, so a process can have only one such authenticator at a time.
 */
#ifndef PACT_ZK_CYRUS_H
#define PACT_ZK_CYRUS_H

#include "replica/zk/authenticator.h"

/* At least one of the two files must be given. The texts are copied. */
struct cyrus_options {
    const char *jaas;   /* the path of a JAAS file, or NULL */
    const char *keytab; /* the path of a keytab, or NULL to use the JAAS file's keyTab, if it has one */
    const char *supers; /* the names of the clients that have all permissions, one on each line, or NULL */
    bool removes_host, removes_realm; /* from Kerberos principals */
};

/* Reads the files and loads the mechanisms. Returns NULL on failure, with a message in `text`. */
struct authenticator *cyrus_open(const struct cyrus_options *options, char *text, size_t text_len);
/* Call it when no exchange is left. NULL is allowed. */
void cyrus_close(struct authenticator *authenticator);

#endif
