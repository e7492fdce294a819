/* query_credentials.h - writes the records about hosts and invitations for the result of a query. */
#ifndef PACT_QUERY_CREDENTIALS_H
#define PACT_QUERY_CREDENTIALS_H

#include "replica/view/query_record.h"

/* Moves *id to the next credential, and adds that credential if the principal may see it. Returns false at the end. */
bool credentials_write_next(struct record_queue *queue, const struct state *state, uint64_t principal, uint64_t *id);
/* Adds the ITEM_OWN_KEY for the key with this name, which belongs to the principal. */
void credentials_write_own(struct record_queue *queue, const struct state *state, uint64_t principal, uint64_t key_name,
                           const uint8_t replicas_key[PRINCIPAL_KEY_BYTES]);

#endif
