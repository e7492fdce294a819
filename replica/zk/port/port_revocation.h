/*
 * port_revocation.h - loads revocation lists, and checks the certificates of clients against them.
 *
 * OpenSSL's own check uses only one list of each authority, and stops at the first trusted certificate. Here all lists
 * of an issuer count, for every certificate from the client's up to the root.
 */
#ifndef PACT_ZK_PORT_REVOCATION_H
#define PACT_ZK_PORT_REVOCATION_H

#include <openssl/x509.h>
#include <stdbool.h>

/*
 * Adds the lists of two PEM files to a store, which already has the certificates of `authorities`. `revoked` may be
 * NULL, and must otherwise have a list. Returns false, with the file, the line and the reason in `text`, if a list
 * could not be obeyed.
 */
bool revocation_load(X509_STORE *store, const char *authorities, const char *revoked, char *text, size_t text_len);

/*
 * Checks a chain that X509_verify_cert has accepted. Returns X509_V_OK, or another X509_V_ code and the certificate
 * that it is about. The caller frees *culprit, which is NULL with X509_V_OK.
 */
int revocation_check(X509_STORE_CTX *chain, X509 **culprit);

#endif
