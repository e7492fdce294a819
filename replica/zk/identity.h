/* identity.h - who a client says it is: what addAuth gives, as an id of the state (replica/state/acl.h). Pure. */
#ifndef PACT_ZK_IDENTITY_H
#define PACT_ZK_IDENTITY_H

#include "proto/jute.h"
#include "replica/state/acl.h"

enum { DIGEST_TEXT_BYTES = 29 }; /* a SHA-1 hash in base64, with the final NUL */

/* Adds the ids that the credentials of a scheme prove. "digest": USER:PASSWORD gives digest:USER:HASH, and if that is
 * `super` (USER:HASH, NULL: there is none) everything is allowed. "ip": nothing, as every client has its address.
 * False: the scheme is unknown, or these are none of its credentials. */
bool identity_add(struct jute_bytes scheme, struct jute_bytes credentials, const char *super,
                  uint8_t ids[LIMIT_IDS_BYTES], size_t *len);

/* A client may give "x509" as well, and nothing with it: it is who the certificate of its connection says. False: its
 * ids have none. */
bool identity_is_shown(struct bytes ids, struct jute_bytes scheme);

/* Whether all ids of one list are in another. */
bool identity_has(struct bytes ids, struct bytes wanted);

#endif
