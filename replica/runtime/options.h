/* options.h - what a replica is told when it is opened. */
#ifndef PACT_REPLICA_OPTIONS_H
#define PACT_REPLICA_OPTIONS_H

#include "replica/net/link.h"

struct replica_member {
    uint32_t id;
    const char *address;      /* for mounts; what `status` shows */
    const char *peer_address; /* for the other replicas */
};

/* The port for ZooKeeper's clients. */
struct replica_zookeeper {
    const char *address;     /* to bind: HOST:PORT (port 0: any); NULL: there is none */
    const char *tls_address; /* the same, for those who speak TLS … */
    struct port_tls *tls;    /* … with these certificates (replica/zk/port_tls.h), which are borrowed */
    const char *super;       /* USER:HASH, the digest of who may do everything; NULL: nobody */
    const char *as; /* the principal for which they act, borrowed; NULL: the lists alone say what they may do */
    uint32_t timeout_min_ms, timeout_max_ms; /* of their sessions; 0: LIMIT_SESSION_TIMEOUT_… */
};

/* How far back the past is to be kept (retention.h). */
struct replica_history {
    uint64_t span_ms;   /* at most LIMIT_HISTORY_MS; 0: as far as the log goes anyway */
    uint64_t max_bytes; /* of the disk; 0: DEFAULT_HISTORY_BYTES */
};

struct replica_options {
    uint32_t id;
    const char *data;             /* directory; not that of an embedded replica, whose data is below it */
    const char *const *addresses; /* to bind for mounts: HOST:PORT (port 0: any) or inproc:NAME */
    size_t address_count;
    const char *peer_address;             /* to bind for the other replicas; NULL: the one that `members` has */
    const struct replica_member *members; /* of the ensemble, by id, this one included; ≤ LIMIT_REPLICAS */
    size_t member_count;
    bool adopt;   /* take over a data directory that another replica wrote, or one of an ensemble of other members */
    bool recover; /* go on as an ensemble of one if the other members do not answer */
    bool recover_stays;         /* If they do, go on as a member, and not end: the option is in a configuration file. */
    const char *restore;        /* a backup that a new ensemble begins with (restore.h); NULL: none */
    uint32_t state_version_max; /* does not go beyond it, though it could; 0: no such limit */
    uint32_t first_epoch;       /* of a new ensemble: its zxids begin there; 0: 1 */
    uint32_t silence_ms;        /* a member that has been silent this long is down; 0: ZAB_SILENCE_MS */
    struct link_keys keys;
    const char *key_file; /* that they are of: when it changes, its keys are taken (key_file.h); NULL: none */
    struct replica_zookeeper zookeeper;
    const char *http;      /* HOST:PORT for monitoring; NULL: none */
    bool http_locks;       /* its page names who holds which locks */
    const char *log_level; /* error, warn, info, debug; NULL: the process's, as it is */
    /* This many entries since the last snapshot call for a new one; 0: LOG_SNAPSHOT_EVERY_ENTRIES. */
    uint64_t snapshot_every_entries;
    struct replica_history history;
    /* The process's memory sets the default limit of the tree, and is watched (memory_watch.h). If this is false, the
     * replica tells the others nothing about its memory. */
    bool watches_memory;
    bool needs_space;                        /* begins only where an epoch can be made durable, else ERR_NO_SPACE */
    bool ends_quickly;                       /* no last snapshot: who starts next waits for the data directory */
    void (*ready)(void *arg, uint16_t port); /* serving: in the loop's thread; NULL: none */
    void *ready_arg;
};

#endif
