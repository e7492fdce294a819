/* port_subject.h - formats the subject of a certificate as ZooKeeper does. */
#ifndef PACT_ZK_PORT_SUBJECT_H
#define PACT_ZK_PORT_SUBJECT_H

#include <openssl/x509.h>

#include "replica/zk/convert/output.h"

/*
 * Appends the name in RFC 2253 form: "CN=web1,O=Example\, Inc.". The result must equal that of Java's
 * X500Principal.getName() byte for byte, because ACL lists contain such names and compare them as text.
 */
void port_subject_write(const X509_NAME *name, struct output *to);

#endif
