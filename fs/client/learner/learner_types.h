/* learner_types.h - the types that the learner shares with the users of the client (fs/client/client.h). */
#ifndef PACT_LEARNER_TYPES_H
#define PACT_LEARNER_TYPES_H

#include "proto/message.h"
#include "replica/state/state.h"

struct client_handover;

enum { SERVER_ADDRESS_BYTES = 128 };

struct server_entry {
    char address[SERVER_ADDRESS_BYTES];
    uint64_t not_before_ms; /* it refused us: leave it alone until then */
    bool gone;              /* it is no member any more: forgotten once it is left */
};

/* The replicas to which a client may attach (fs/client/servers.h). */
struct servers {
    struct server_entry list[LIMIT_SERVERS];
    size_t count, current;
};

enum client_state {
    CLIENT_CONNECTING, /* never attached yet */
    CLIENT_CONNECTED,
    CLIENT_SUSPENDED, /* the session may live, no replica answers; reads go on */
    CLIENT_EXPIRED,   /* the session was lost; a new one is being made */
    CLIENT_CLOSED,
};

/* What a session is known by; the secret is the mount's own. */
struct client_identity {
    uint64_t session; /* 0: none */
    uint8_t nonce[SESSION_NONCE_BYTES], secret[SESSION_SECRET_BYTES], cluster[CLUSTER_ID_BYTES];
};

/* Called once for each submitted request, in the client thread with no lock held (or, if it is refused at once, by
 * the submitting thread before client_submit returns). Must not wait; result is borrowed. */
typedef void (*client_done)(void *arg, const struct result *result);

/* On which terms a request is submitted. */
struct client_terms {
    uint64_t session; /* under this session alone, else SESSION_EXPIRED; 0: any */
    /* After an OUTCOME_UNKNOWN `done` is called once more, with what became of the request after all; or with
     * OUTCOME_UNKNOWN again, if its session has ended or nobody can tell. An id of 0: nothing was done. */
    bool late;
    uint64_t tag;         /* by which it is found in the handover; 0: it is not looked for */
    struct author author; /* With pid 0, that of client_options applies. */
};

struct client_info {
    enum client_state state;
    uint64_t session, applied;
    uint32_t session_timeout_ms, op_timeout_ms;
    int64_t remaining_ms; /* until this client considers its session expired */
    uint32_t replica, leader;
    bool judged;        /* the replicas may refuse what the kernel allows (message_attached) */
    uint64_t in_flight; /* requests not yet answered */
    uint64_t names;     /* in the tree as this client has it */
    uint64_t bytes;     /* of a view: about the memory that it takes */
    uint8_t cluster[CLUSTER_ID_BYTES];
    char server[128]; /* the address it is attached to, or last tried */
    bool answers;     /* the replica has said that it answers client_query */
    int refusal;      /* why the last attempt to attach failed (enum error); ERR_OK while attached */
};

#endif
