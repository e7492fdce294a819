/*
 * words.h - ZooKeeper's four-letter commands, which monitoring tools send instead of a connect request. The answers
 * follow ZooKeeper 3.8, because kazoo, zkServer.sh, Datadog's agent and Prometheus exporters parse them. The functions
 * are pure.
 */
#ifndef PACT_ZK_WORDS_H
#define PACT_ZK_WORDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct words_latency {
    uint64_t min_ms, max_ms;
    double average_ms;
};

/* A connection, for `stat` and `cons`. */
struct words_client {
    const char *address; /* 10.0.0.7, fd00::7 */
    uint16_t port;
    uint64_t queued, received, sent; /* requests that await an answer; frames received; frames sent */
    uint64_t session;                /* 0 if there is no session yet, and the fields below are then unused */
    int32_t last_op;                 /* enum zk_op; 0: none */
    int32_t last_xid;                /* negative: none */
    uint64_t last_zxid;
    int64_t connected_ms, answered_ms; /* the times of connecting and of the last answer, since 1970 */
    uint32_t timeout_ms;
    uint64_t last_latency_ms;
    struct words_latency latency;
};

struct words_figures {
    bool is_serving;   /* If false, most commands only answer that the server is not serving. */
    bool is_read_only; /* The replica is not serving, except to clients that accept read-only mode. */
    const char *mode;  /* leader, follower, standalone */
    uint64_t zxid;
    uint64_t received, sent; /* frames of clients */
    uint64_t connections, outstanding;
    struct words_latency latency; /* the time from a request to its answer */
    uint64_t uptime_ms;

    uint64_t znodes, ephemerals, data_bytes, sessions;
    uint64_t watchers, watched_paths, watches;
    uint64_t open_files, max_files;

    /* These are set only on a leader, except that a follower also sets quorum_size. */
    uint32_t quorum_size; /* the number of voters, or 0 for a standalone replica */
    uint32_t learners, synced_followers;
    uint64_t leader_uptime_ms;

    const char *data_directory; /* may be "" */
    uint64_t data_directory_bytes;
    uint16_t port, tls_port; /* 0: there is none */
    uint32_t id;             /* of the replica */
    uint32_t min_timeout_ms, max_timeout_ms;

    /* Returns the next connection, or false at the end. The iteration restarts for each answer. */
    bool (*next_client)(void *arg, struct words_client *client);
    void *arg;
};

/* Returns whether these four bytes are a four-letter command rather than the length of a frame. */
bool words_is_one(const void *four);

/*
 * Passes the answer to `add` in pieces. The connection ends afterwards. Unless `is_trusted` is set, only srvr, ruok,
 * isro and envi are answered, because the other commands reveal who is connected or take long.
 */
void words_answer(const void *four, bool is_trusted, const struct words_figures *figures,
                  void (*add)(void *to, const void *at, size_t len), void *to);

/* Visits the numeric metrics of `mntr`. Their names lack the prefix "zk_", as in ZooKeeper's Prometheus listener. */
void words_metrics(const struct words_figures *figures, void (*visit)(void *arg, const char *name, double value),
                   void *arg);

#endif
