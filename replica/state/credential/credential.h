/*
 * credential.h - hosts and invitations (state version 14).
 *
 * A credential is a key that can be ended alone. It belongs to a principal, and ends with that principal.
 *
 * A host's key has all the permissions of its principal. The sessions that use the key carry the host's name.
 *
 * An invitation's key is called a token. A token has no permissions in the tree: its sessions have the invitation's id
 * in place of a principal. Such a session can only add a host (CREDENTIAL_ADD_HOST).
 */
#ifndef PACT_CREDENTIAL_H
#define PACT_CREDENTIAL_H

#include "proto/base/errors.h"
#include "proto/base/limits.h"
#include "proto/request.h"

#define PRINCIPAL_NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

enum credential_kind { CREDENTIAL_HOST = 1, CREDENTIAL_INVITATION = 2 };

/* Where a credential has come from (state version 15). A field is 0 if nothing is known. */
struct credential_origin {
    /* The name of the replicas' public key when the key was made. The key ends with that replica.key. */
    uint64_t under;
    /* Only for a host: */
    uint64_t host_name, machine; /* hashes of the host name and of /etc/machine-id, as the host reports them */
    uint64_t invitation;         /* the id of the invitation that has admitted the host */
    uint64_t copied_from;        /* the id of the host whose key this host had before */
    bool has_only_own_key;       /* The host has neither used nor made a shared key. */
    bool was_member;
};

/* Times are dates, in nanoseconds since 1970. */
struct credential {
    uint64_t id; /* the zxid of the entry that made it */
    enum credential_kind kind;
    uint64_t principal;
    uint8_t key[PRINCIPAL_KEY_BYTES]; /* public */
    int64_t created_ns;
    struct credential_origin origin;
    /* An invitation for a member carries replica.key, encrypted with `seal`. A host that the invitation admits gets a
     * copy of the seal, and only that host is told the copy. */
    bool has_seal;
    uint8_t seal[CREDENTIAL_SEAL_BYTES];
    /* A host's unique name. For an invitation, the name of the host that has made it, or empty. */
    char name[LIMIT_PRINCIPAL_BYTES + 1];

    /* Only for an invitation: */
    bool once;
    int64_t expires_ns; /* 0: never */
    uint64_t inviter;   /* the id of the host that has made it, or 0 */

    /* Only for a host: */
    uint32_t replica; /* the member that runs on the host, or 0 */
    int64_t seen_ns;  /* when a session of the host last began or ended */
    char address[LIMIT_ADDRESS_BYTES + 1], release[LIMIT_RELEASE_BYTES + 1]; /* as last seen, or empty */
    /* The key before the last CREDENTIAL_RENEW, and its `under`, which is 0 if there is no such key. */
    uint8_t old_key[PRINCIPAL_KEY_BYTES];
    uint64_t old_under;
};

/* Returns whether no session of the host has begun or ended within `span_ms` before the date `now_ns`. */
bool credential_is_unseen(const struct credential *host, int64_t now_ns, uint64_t span_ms);

/* Returns ERR_OK, or ERR_INVALID unless the name has 1 to LIMIT_PRINCIPAL_BYTES of PRINCIPAL_NAME_CHARACTERS. */
int host_name_check(struct bytes name);
/* Returns ERR_OK, or ERR_INVALID unless both texts fit their fields and have only visible ASCII characters. */
int credential_sighting_check(struct bytes address, struct bytes release);

#endif
