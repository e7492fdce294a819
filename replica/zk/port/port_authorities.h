/*
 * port_authorities.h - finds the trusted authorities whose clients OpenSSL refuses.
 *
 * Java does not look at the dates of a trusted certificate, and takes shorter keys. So a file that has worked with
 * ZooKeeper can lock all clients out.
 */
#ifndef PACT_ZK_PORT_AUTHORITIES_H
#define PACT_ZK_PORT_AUTHORITIES_H

#include <openssl/ssl.h>

/* Writes a warning to standard error for each such authority of the context. `path` names their file. */
void authorities_warn(const SSL_CTX *context, const char *path);

#endif
