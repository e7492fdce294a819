/* kerberos.h - the replica's Kerberos keys, and the names that ZooKeeper gives to Kerberos principals. */
#ifndef PACT_ZK_KERBEROS_H
#define PACT_ZK_KERBEROS_H

#include <gssapi/gssapi.h>
#include <stdbool.h>

enum kerberos_part { KERBEROS_HOST = 1, KERBEROS_REALM = 2 };

/*
 * Reads a keytab. The credentials accept a ticket for `principal`, or for any principal in the file if that is NULL.
 * Returns false with the reason in `why`. Free the credentials with kerberos_release.
 */
bool kerberos_acquire(const char *keytab, const char *principal, gss_cred_id_t *credentials, char *why, size_t why_len);
void kerberos_release(gss_cred_id_t *credentials); /* GSS_C_NO_CREDENTIAL is allowed. */

/* Returns the default realm of krb5.conf, which the caller frees, or NULL if there is none. */
char *kerberos_default_realm(void);

/*
 * Writes a client's principal without the parts in `removed`, a set of enum kerberos_part. `proved` is the name as
 * Cyrus SASL gives it, which lacks the realm if that is the default realm. As in ZooKeeper, only the principals of that
 * realm are shortened, so that a user of another realm cannot get the name of a local user. Returns false if the name
 * does not fit or there is no default realm.
 */
bool kerberos_name(const char *proved, unsigned removed, char *to, size_t to_len);

#endif
