/* identity.h - converts the credentials of addAuth into ids (replica/state/base/acl.h). The functions are pure. */
#ifndef PACT_ZK_IDENTITY_H
#define PACT_ZK_IDENTITY_H

#include "proto/jute/jute.h"
#include "replica/state/base/acl.h"

enum { DIGEST_TEXT_BYTES = 29 }; /* a SHA-1 hash in base64, with the final NUL */

/* Returns whether `name` is one of the lines of a text, which may be NULL. */
bool identity_is_listed(const char *lines, const char *name);

/*
 * Appends the ids that the credentials prove. For the scheme "digest", USER:PASSWORD gives digest:USER:HASH. If
 * USER:HASH is a line of `supers`, the client also gets the superuser's id. The scheme "ip" adds nothing,
 * because every client already has its address as an id. Returns false for an unknown scheme or invalid credentials.
 */
bool identity_add(struct jute_bytes scheme, struct jute_bytes credentials, const char *supers,
                  uint8_t ids[LIMIT_IDS_BYTES], size_t *len);

/*
 * Returns whether `scheme` is "x509" and the client's certificate has already given it such an id. An addAuth for that
 * scheme needs no credentials.
 */
bool identity_is_shown(struct bytes ids, struct jute_bytes scheme);

/* Returns whether `ids` contains all ids of `wanted`. */
bool identity_has(struct bytes ids, struct bytes wanted);

/* Copies the ids without anything secret, in the same packed form. A digest keeps only its user's name. */
struct bytes identity_without_secrets(struct bytes ids, uint8_t room[LIMIT_IDS_BYTES]);

#endif
