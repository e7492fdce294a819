/* options.h - the options for replica_open. */
#ifndef PACT_REPLICA_OPTIONS_H
#define PACT_REPLICA_OPTIONS_H

#include "proto/net/link/link.h"

struct replica_member {
    uint32_t id;
    const char *address;      /* the address for mounts, which `status` shows */
    const char *peer_address; /* the address for the other replicas */
};

struct replica;

/* The port for ZooKeeper's clients. */
struct replica_zookeeper {
    const char *address;            /* the address to bind: HOST:PORT (port 0: any); NULL: none */
    const char *tls_address;        /* the same for TLS clients */
    struct port_tls *tls;           /* the certificates for tls_address (replica/zk/port/port_tls.h); borrowed */
    const char *as;                 /* the principal for which clients act, borrowed; NULL: only ACL lists apply */
    const struct zk_policy *policy; /* replica/zk/policy.h; borrowed; NULL: the defaults */
    uint32_t timeout_min_ms, timeout_max_ms; /* limits on clients' session timeouts; 0: the defaults */
};

/* How much history is kept (retention.h). */
struct replica_history {
    uint64_t span_ms;   /* at most LIMIT_HISTORY_MS; 0: only what the log keeps anyway */
    uint64_t max_bytes; /* the most disk space; 0: DEFAULT_HISTORY_BYTES */
};

struct replica_options {
    uint32_t id;
    const char *data;             /* directory; not that of an embedded replica, whose data is below it */
    const char *const *addresses; /* the addresses for mounts: HOST:PORT (port 0: any) or inproc:NAME */
    size_t address_count;
    const char *peer_address;             /* the address to bind for the other replicas; NULL: the one in `members` */
    const struct replica_member *members; /* all members by id, including this one; at most LIMIT_REPLICAS */
    size_t member_count;
    const char *saved_members; /* the file that keeps the logged list (saved_members.h); NULL: none */
    bool adopt;   /* take over a data directory that another replica wrote, or one of an ensemble of other members */
    bool recover; /* go on as an ensemble of one if the other members do not answer */
    /* If the other members answer, the replica continues as a member instead of exiting. This is set if --recover is in
     * a configuration file. */
    bool recover_stays;
    uint8_t recover_repeats; /* how often that file repeats `recover`, below UINT8_MAX; each line acts once */
    const char *restore;     /* a backup that a new ensemble begins with (restore.h); NULL: none */
    /* If `restore` is a staged backup (replica/backup/restored.h), the cluster that it replaces; otherwise NULL. */
    const uint8_t *replaces;
    uint32_t state_version_max; /* the highest state version to move to; 0: no limit */
    uint32_t first_epoch;       /* the epoch of a new ensemble's first zxids; 0 means 1 */
    uint32_t silence_ms;        /* a member that has been silent this long is down; 0: by the round trips */
    struct link_keys keys;
    const char *key_file; /* the file of `keys`, which is reloaded when it changes (key_file.h); NULL: none */
    struct replica_zookeeper zookeeper;
    const char *http; /* HOST:PORT for monitoring; NULL: none */
    bool http_locks;  /* The status page shows locks and their holders. */
    /* Opens the port `http`. Only a program that sets this field links the HTTP server. */
    int (*open_http)(struct replica *replica, const struct replica_options *options, char *text, size_t text_len);
    const char *log_level; /* error, warn, info or debug; NULL keeps the process's level */
    /* This many entries since the last snapshot call for a new one; 0: see snapshot_due.h. */
    uint64_t snapshot_every_entries;
    struct replica_history history;
    /*
     * The process's memory sets the default limit of the tree, and is watched (memory_watch.h), and a crash is
     * explained (crash_report.h). If this is false, the replica reports nothing about its memory to the others.
     */
    bool watches_memory;
    bool needs_space;  /* The replica counts as full until an epoch can be made durable. */
    bool ends_quickly; /* Skip the last snapshot, because the next process waits for the data directory. */
    void (*ready)(void *arg, uint16_t port); /* called in the loop's thread when serving begins; may be NULL */
    void *ready_arg;
};

#endif
