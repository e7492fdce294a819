/*
 * request_credential.h - the request that changes hosts and invitations (state version 14).
 *
 * A credential is a key that acts for a principal and can be ended alone: replica/state/credential/credential.h. A
 * session without full access may touch only the credentials of its own principal, and gets NOT_PERMITTED otherwise.
 */
#ifndef PACT_REQUEST_CREDENTIAL_H
#define PACT_REQUEST_CREDENTIAL_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"

enum { CREDENTIAL_SEAL_BYTES = 32 };

enum credential_action {
    /* Stores an invitation with the token `key` for the principal `name`. An empty name means the session's principal.
     * Uses `seal`, `once` and `lifetime_ms`. The result has the invitation's id. */
    CREDENTIAL_INVITE = 1,
    /* Deletes the invitation `id`. */
    CREDENTIAL_WITHDRAW = 2,
    /* Stores a host with `key` and `name`, for the session's principal or for the principal of the session's
     * invitation. A name that is taken gets a suffix, or gives EXISTS if `exact_name` is set. A host of that principal
     * that has the key already is kept. An invitation that has ended gives ACCESS. The result has the id and the name.
     */
    CREDENTIAL_ADD_HOST = 3,
    /* The session's host has installed its key. The replicas ask the mounts that report the host name `name`, and that
     * use a shared key of the principal, to read their key file again. An empty name asks no mount. `replica` is the
     * host's member, or 0. */
    CREDENTIAL_ANNOUNCE = 4,
    /* Deletes the host `name`. A host may always delete itself. Deleting another host needs full access, and deletes
     * the invitations that the other host has made. */
    CREDENTIAL_REVOKE = 5,
    /* Ends the shared keys of the principal `name`, and keeps its hosts and invitations. It needs full access. */
    CREDENTIAL_RETIRE_SHARED = 6,
    /* Only replicas submit this: `session` has attached with the key of the host `id`, from `address` and with the
     * program version `release`. An id of 0 stands for a key that no host owns. From state version 16 on, a session of
     * 0 stands for a client that only reads. */
    CREDENTIAL_SEEN = 7,
    /* The following actions need state version 15. */
    /* Gives the session's host the new `key`, which was made `under` a new replica.key. The present key, which was made
     * under the key with the name `id`, stays valid as long as that one. A second key under one replica.key gives
     * EXISTS.
     */
    CREDENTIAL_RENEW = 8,
    /* Only the leader submits this, while `under` names its only key. Credentials that lack such a name get this one.
     * Invitations with another name are deleted. */
    CREDENTIAL_BIND = 9,
    /* Works like CREDENTIAL_REVOKE, but gives BUSY if the host was seen within `lifetime_ms`. */
    CREDENTIAL_PRUNE = 10,
    /* Works like CREDENTIAL_RETIRE_SHARED, but keeps the newest granted key. Gives NO_NODE if there is none. */
    CREDENTIAL_RETIRE_OLD = 11,
    /* Asks the replicas to renew `session` no more, so that it expires. The state does not change, so a replica may
     * forget the request. It needs full access, or the session's principal. The errors are NO_NODE, and NOT_PERMITTED.
     * State version 16. */
    CREDENTIAL_END_SESSION = 12,
    CREDENTIAL_LAST = CREDENTIAL_END_SESSION
};

/* The action says which fields count. */
struct op_credential {
    enum credential_action action;
    uint64_t id;
    struct bytes name;    /* at most LIMIT_PRINCIPAL_BYTES */
    struct bytes key;     /* public, PRINCIPAL_KEY_BYTES */
    struct bytes seal;    /* CREDENTIAL_SEAL_BYTES, or empty */
    bool once;            /* The invitation is deleted when it has admitted a host. */
    uint64_t lifetime_ms; /* 0: the invitation does not expire. */
    bool exact_name;
    uint32_t replica;
    uint64_t session;
    struct bytes address, release;
    /* From state version 15 on, these fill a struct credential_origin. */
    uint64_t under;              /* INVITE and ADD_HOST */
    uint64_t host_name, machine; /* ADD_HOST, and ANNOUNCE if the host's entry lacks them */
    uint64_t copied_from;        /* ADD_HOST */
    bool has_only_own_key;       /* ADD_HOST */
};

#endif
