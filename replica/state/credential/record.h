/* record.h - the form of a credential in a snapshot. The digest covers the same bytes. */
#ifndef PACT_CREDENTIAL_RECORD_H
#define PACT_CREDENTIAL_RECORD_H

#include "replica/state/credential/credential.h"

enum { CREDENTIAL_RECORD_BYTES = 512 }; /* more than the longest record */

/* Returns how many bytes it has written. */
size_t record_credential(const struct credential *credential, uint8_t to[CREDENTIAL_RECORD_BYTES]);
uint64_t digest_credential(const struct credential *credential);
/* Decodes exactly one record. Returns false if the record is malformed. */
bool record_parse_credential(struct bytes from, struct credential *credential);

#endif
