/*
 * membership.h - the list of an ensemble's members that OP_SET_MEMBERS logs, and its text form, sorted by id:
 *
 *    ID=HOST:PEERPORT:CLIENTPORT/VOTE/INCARNATION,…
 *
 * VOTE is `voter`, `joining` (votes once it has caught up) or `observer` (never votes).
 *
 * INCARNATION identifies the member's data directory by 32 hexadecimal digits. The value `any` accepts every directory,
 * as was the rule before lists were logged. The value `none` means that the directory is new and not recorded yet.
 */
#ifndef PACT_MEMBERSHIP_H
#define PACT_MEMBERSHIP_H

#include <stdbool.h>

#include "proto/base/errors.h"
#include "proto/base/limits.h"
#include "proto/request.h"

enum { MEMBER_HOST_BYTES = 256, MEMBER_PLACE_BYTES = MEMBER_HOST_BYTES + 16 }; /* including the NUL */
enum member_vote { MEMBER_VOTES = 1, MEMBER_JOINS = 2, MEMBER_OBSERVES = 3 };

/* The network address of a member. */
struct member_place {
    char host[MEMBER_HOST_BYTES]; /* a name or an address; IPv6 in brackets */
    uint16_t peer_port, client_port;
};

struct listed {
    uint32_t id; /* 1 … LIMIT_REPLICA_ID */
    enum member_vote vote;
    struct member_place place;
    bool any, none; /* The incarnation is the word `any` or `none`. */
    uint8_t incarnation[INCARNATION_BYTES];
};

struct membership {
    struct listed list[LIMIT_ENSEMBLE]; /* sorted by id */
    size_t count;
};

bool member_is_same_place(const struct member_place *a, const struct member_place *b);
bool member_host_is_sane(const char *host);
/* Parses HOST:PEERPORT:CLIENTPORT, modifying `text`. Returns false if the text has another form. */
bool member_place_read(char *text, struct member_place *place);

/* Returns ERR_OK, or ERR_INVALID if the text is malformed, has no voter, or has more than LIMIT_REPLICAS voters. */
int membership_read(struct bytes text, struct membership *members);
/* Returns the length of the text, or 0 if it does not fit into LIMIT_ENSEMBLE_BYTES. */
size_t membership_write(const struct membership *members, char text[LIMIT_ENSEMBLE_BYTES]);

struct listed *membership_find(struct membership *members, uint32_t id); /* NULL if the id is not listed */
/* Adds a member, or replaces the member with the same id. Returns false if the list is full. */
bool membership_put(struct membership *members, const struct listed *listed);
bool membership_remove(struct membership *members, uint32_t id); /* false if the id is not listed */
size_t membership_votes(const struct membership *members);       /* the number of voters */

#endif
