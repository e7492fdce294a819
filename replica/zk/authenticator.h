/*
 * authenticator.h - the interface through which the port checks SASL credentials. replica/zk/sasl implements it. Only
 * pactd links that folder, so mounts do not load the libraries for SASL and Kerberos.
 */
#ifndef PACT_ZK_AUTHENTICATOR_H
#define PACT_ZK_AUTHENTICATOR_H

#include <stdbool.h>

#include "proto/base/bytes.h"
#include "proto/base/limits.h"

enum auth_verdict { AUTH_CONTINUES, AUTH_ACCEPTED, AUTH_REFUSED };

/* One step of an exchange: a token from the client, and the answer to it. */
struct auth_step {
    void *exchange; /* NULL before the first step, and again after a verdict other than AUTH_CONTINUES */
    struct bytes token;
    /* The authenticator sets the fields below. */
    enum auth_verdict verdict;
    char *answer; /* The caller frees it. NULL is sent as a null token. */
    size_t answer_len;
    char name[LIMIT_SUBJECT_BYTES + 1]; /* for AUTH_ACCEPTED: the client's id in the scheme "sasl" */
    bool is_super;                      /* for AUTH_ACCEPTED: ACL lists do not restrict the client */
    char why[448];                      /* for AUTH_REFUSED; it may contain text from the client */
};

struct authenticator {
    /* Performs a step. It may wait for files, so call it outside the event loop, and in one thread at a time. */
    void (*step)(const struct authenticator *authenticator, struct auth_step *step);
    /* Frees an unfinished exchange. It does not wait, and may run beside a step of another exchange. */
    void (*abandon)(void *exchange);
};

#endif
