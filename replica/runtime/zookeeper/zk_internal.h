/* zk_internal.h - shared by zk.c, zk_listen.c, zk_principal.c, zk_session.c and zk_status.c. */
#ifndef PACT_REPLICA_ZK_INTERNAL_H
#define PACT_REPLICA_ZK_INTERNAL_H

#include "replica/runtime/loop/options.h"
#include "replica/runtime/zookeeper/zk.h"
#include "replica/zk/port/port.h"

enum { TELL_QUOTA_MS = 60000, LEVELS = 64, TURN_SESSIONS = 256 /* sessions that may begin in one turn */ };

/*
 *     LINK_ASKING ──caught up with the leader──► LINK_CREATING or LINK_TAKING ──applied──► LINK_OPEN
 *
 * Without a leader, a link goes from LINK_ASKING to LINK_READ_ONLY if its client accepts that.
 * In LINK_ENDED the link has no session, and its client has yet to hang up.
 */
enum link_stage { LINK_ASKING, LINK_CREATING, LINK_TAKING, LINK_OPEN, LINK_READ_ONLY, LINK_ENDED };

/* The connections of one principal. */
struct zk_seats {
    uint64_t principal, count;
    UT_hash_handle hh;
};

/* A client's connection, and the session that it has or wants. */
struct zk_link {
    struct zk_link *prev, *next; /* in `asking` or `waiting`, unless it is LINK_OPEN */
    struct zk_client *client;
    struct intake_lane lane;
    enum link_stage stage;
    uint64_t ticket;  /* LINK_ASKING */
    uint64_t session; /* 0: a new one */
    uint64_t principal;
    bool needs_sasl; /* `principal` is that of the session, and the connection has yet to prove it. */
    bool accepts_read_only;
    struct zk_seats *seats; /* the counter that includes it, or NULL */
    uint64_t seen;          /* the newest zxid that the client knows */
    uint32_t timeout_ms;
    uint8_t password[SESSION_SECRET_BYTES];
    uint8_t nonce[SESSION_NONCE_BYTES]; /* of CREATE_SESSION */
    uint64_t taker;                     /* of TAKE_SESSION */
    UT_hash_handle hh;                  /* LINK_OPEN: by session */
};

/* The leader's answer says that clients with this ticket are up to date once this zxid is applied. */
struct level {
    uint64_t ticket, zxid;
};

struct zk {
    struct replica *replica;
    struct zk_port *port;
    struct zk_host host;
    uint32_t timeout_min_ms, timeout_max_ms;
    struct zk_link *asking;     /* a utlist, by ticket: those that are LINK_ASKING */
    struct zk_link *waiting;    /* a utlist of those that are neither LINK_ASKING nor LINK_OPEN */
    struct zk_link *by_session; /* LINK_OPEN */
    struct zk_seats *seats;     /* by principal */
    uint64_t seated;            /* the sum of their counts */
    /* While zk_is_told is set, the entry to answer after its events. Its pointers are no longer valid. */
    struct entry told;
    struct result result;        /* the result of that entry */
    uint64_t told_quota_ms;      /* the time of the last warning about a soft limit */
    uint64_t untold_quotas;      /* warnings suppressed since then */
    struct buffer request;       /* being submitted */
    struct level levels[LEVELS]; /* answered tickets whose zxid is not applied yet */
    size_t level_count;
    uint64_t reached;    /* the newest ticket whose zxid is applied */
    bool resend;         /* Pending requests for sessions must be repeated. */
    bool closes_wait;    /* The link to the leader had no room for a request to close a session. */
    bool has_guests;     /* Some links may be LINK_READ_ONLY. */
    bool opens_root;     /* The root's ACL list has been proposed. */
    uint64_t zxid;       /* the state's zxid, as the port knows it */
    bool state_may_jump; /* The state may have been replaced since then. */
    uint64_t drained_ms; /* when a stop waits for the clients no longer; 0 before zk_drain */
    char config[2 * LIMIT_ENSEMBLE_BYTES];
    struct replica_zookeeper options; /* Its pointers are borrowed. */
};

/* --- zk_listen.c --- */

/* Opens the ports, unless the replica awaits a switch from ZooKeeper. Returns ERR_OK, or an error with a message in
 * `text`. */
int zk_listen(struct zk *zk, char *text, size_t text_len);
/* Opens the ports that zk_listen has left closed, once the replica has received a tree from ZooKeeper. A failure ends
 * the replica. */
void zk_listen_after_switch(struct zk *zk);

/* --- zk_session.c --- */

/* These implement `connect` and `gone` of struct zk_host. */
void zk_session_connect(void *arg, struct zk_client *client, const struct zk_connect *connect);
void zk_session_gone(void *arg, struct zk_client *client);
/* Returns the connection that has this session, or NULL if it is not on this replica. */
struct zk_link *zk_session_find(const struct zk *zk, uint64_t session);
/* Begins the sessions of clients that waited for this replica to catch up, a few per turn. Returns true if more
 * remain. */
bool zk_sessions_begin(struct zk *zk);
/* Submits the client's unanswered requests again in its next turn. */
void zk_session_resend(const struct zk_link *link);
/* Repeats the requests to create or take over sessions, whose entries may have been lost. */
void zk_sessions_ask_again(struct zk *zk);
/* Returns whether clients that accept read-only mode are served in that mode now. */
bool zk_is_read_only(const struct zk *zk);
/* Returns whether the replica has just started without data. Its clients then wait for the first leader. */
bool zk_is_founding(const struct zk *zk);
/* Disconnects the clients in read-only mode. Call it before the state changes for them. They get no events. */
void zk_sessions_dismiss_guests(struct zk *zk);
/* Disconnects the clients that wait for a session. */
void zk_sessions_dismiss_waiting(struct zk *zk);
/* Disconnects the clients that wait for a session, and those that can return in read-only mode. */
void zk_sessions_lack_leader(struct zk *zk);
/* Runs after each apply, and handles sessions that were created, taken over or closed. */
void zk_sessions_applied(struct zk *zk, const struct entry *entry, const struct result *result);

/* --- zk_principal.c --- */

/* Finds a client's principal: the one named by its certificate's common name, or else the port's (zk.as). If the port
 * names none, it is PRINCIPAL_MOUNT. Returns false if there is no such principal. */
bool zk_principal(const struct zk *zk, const struct zk_link *link, uint64_t *principal);
/* Implements `authenticated` of struct zk_host. A SASL name selects the principal of that name, if there is one. */
bool zk_principal_authenticated(void *arg, struct zk_client *client, struct bytes name, uint64_t *principal);
/* Counts the connection for its principal, once. Returns false if the principal has its share of the port already. */
bool zk_principal_seat(struct zk *zk, struct zk_link *link);
void zk_principal_unseat(struct zk *zk, struct zk_link *link);

/* --- zk_status.c --- */

/* The first implements `status` of struct zk_host; the second writes the text of /zookeeper/config. */
void zk_status_fill(void *arg, struct words_figures *figures);
void zk_status_config(struct zk *zk);

#endif
