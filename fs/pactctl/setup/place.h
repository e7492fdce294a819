/* place.h - chooses and checks the address of a new replica.
 *
 * The functions that return an exit code print a message first, unless the code is EXIT_DONE. */
#ifndef PACT_PLACE_H
#define PACT_PLACE_H

#include "replica/state/base/membership.h"

struct place_text {
    char text[MEMBER_PLACE_BYTES];
};
struct place_text place_text(const struct member_place *place);           /* HOST:PEERPORT:CLIENTPORT */
struct place_text place_client_address(const struct member_place *place); /* HOST:CLIENTPORT */

/* Parses HOST or HOST:PEERPORT:CLIENTPORT. Without ports, an IPv6 address needs no brackets. */
int place_parse(const char *text, struct member_place *place);
/* The same, but a HOST alone keeps the ports that *place has. */
int place_update(const char *text, struct member_place *place);
/* Takes the default ports, and the local address from which this host reaches `server`, a HOST:PORT. */
int place_towards(const char *server, struct member_place *place);
/* Checks that a replica could listen at the place. `listen` is pactd's option of that name, or empty. */
int place_check(const struct member_place *place, const char *listen);
/* Checks that the member at `other`, a HOST:PORT, could reach the place. A loopback address serves only this host. */
int place_check_reachable(const struct member_place *place, const char *other);
/* Returns whether the host is a name that others can use, but that this host resolves to a loopback address. Debian's
 * installer sets up the host's own name in that way. */
bool place_is_aliased_to_loopback(const struct member_place *place);

#endif
