/* host.h - the callbacks through which the ZooKeeper port uses its replica. */
#ifndef PACT_ZK_HOST_H
#define PACT_ZK_HOST_H

#include "replica/state/state.h"
#include "replica/zk/policy.h"

struct zk_connect;
struct zk_client;
struct words_figures;

/*
 * The kinds of log lines. ZK_NEWS_FAULT needs an operator. ZK_NEWS_CLIENT repeats an earlier warning about a
 * client, and may be frequent.
 */
enum zk_news { ZK_NEWS_FAULT, ZK_NEWS_PORT, ZK_NEWS_CLIENT };

/* All callbacks are called in the replica's thread, and none of them frees a client. */
struct zk_host {
    void *arg;
    struct zk_policy policy; /* Its pointers are borrowed. */
    const char *config;      /* the text of /zookeeper/config, which lists the replicas */
    uint64_t config_zxid;    /* the entry that last changed that text */
    /*
     * Returns the state after the last applied entry. The replica replaces the state when it receives a snapshot or
     * truncates its log, and disconnects the clients before they can read the new one.
     */
    const struct state *(*state)(void *arg);
    /*
     * Submits a session's request for the log. Requests are submitted in the order of their numbers, and once each
     * unless zk_queue_resend reports that they may be lost. Entries may be applied before this callback returns.
     */
    void (*propose)(void *arg, uint64_t session, uint64_t number, const struct request *request);
    /* Requests that a session be closed. The host calls zk_queue_closed when that is done. */
    void (*close_session)(void *arg, uint64_t session);
    /*
     * Asks the leader what is committed now, and returns a ticket. is_level returns whether this replica has caught up
     * with that point. The host calls zk_port_level when the result may have changed.
     */
    uint64_t (*ask_level)(void *arg);
    bool (*is_level)(void *arg, uint64_t ticket);
    /* Requests a session. The host answers with zk_client_welcome, _refuse or _end. `connect` is borrowed. */
    void (*connect)(void *arg, struct zk_client *client, const struct zk_connect *connect);
    /*
     * Reports that a client has proved a name by SASL, and sets the principal for which the client acts from now on.
     * Returns false, after logging the reason, if the client must be refused.
     */
    bool (*authenticated)(void *arg, struct zk_client *client, struct bytes name, uint64_t *principal);
    /* Reports that a connection has ended. The host must not use `client` afterwards. */
    void (*gone)(void *arg, struct zk_client *client);
    /*
     * Reports up to LIMIT_HEARTBEATS sessions whose clients have spoken. The host calls zk_client_confirm with `now_ms`
     * for each session that a leader with a majority confirms. A report may get no answer.
     */
    void (*report)(void *arg, const uint64_t *sessions, size_t count, uint64_t now_ms);
    /* Fills in the replica's metrics, to which the port adds its own. Pointers are borrowed until the next entry. */
    void (*status)(void *arg, struct words_figures *figures);
    /* Writes a line to the log. */
    void (*tell)(void *arg, enum zk_news news, const char *text);
    /*
     * Names the client and the path of the request that the port begins to answer, for the report of a crash. A call
     * with a `client` of NULL follows the answer, and both texts are borrowed until then. This callback may be NULL.
     */
    void (*answering)(const char *client, struct bytes path);
    /* Asks the host to call zk_port_run soon. */
    void (*wake)(void *arg);
};

#endif
