/* credential_record.h - the form of a credential in a snapshot. The digest covers the same bytes. */
#ifndef PACT_CREDENTIAL_RECORD_H
#define PACT_CREDENTIAL_RECORD_H

#include "replica/state/credential.h"
#include "replica/state/record.h"

/* Returns how many bytes it has written. */
size_t record_credential(const struct credential *credential, uint8_t to[RECORD_HEAD_MAX_BYTES]);
/* Decodes exactly one record. Returns false if the record is malformed. */
bool record_parse_credential(struct bytes from, struct credential *credential);
/* Adds the record's credential to a state that is being loaded. Returns ERR_OK or ERR_CORRUPT. */
int record_read_credential(struct bytes from, struct state *state);

#endif
