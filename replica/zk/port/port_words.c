/* port_words.c - collects the port's numbers and metrics for the four-letter commands. */
#include <string.h>

#include "replica/zk/port/port_internal.h"
#include "replica/zk/words.h"

static struct words_latency latency_of(const struct zk_counts *counts)
{
    const double answered = counts->answered ? (double)counts->answered : 1;
    return (struct words_latency){counts->min_ms, counts->max_ms, (double)counts->total_ms / answered};
}

/* Converts a time of the event loop to milliseconds since 1970. */
static int64_t date_of(const struct zk_port *port, uint64_t at_ms)
{
    uv_timeval64_t now;
    uv_gettimeofday(&now);
    return now.tv_sec * 1000 + now.tv_usec / 1000 - (int64_t)(uv_now(port->tick.loop) - at_ms);
}

struct client_walk {
    const struct zk_port *port;
    const struct zk_client *next;
};

static bool next_client(void *arg, struct words_client *to)
{
    struct client_walk *walk = arg;
    const struct zk_client *client = walk->next;
    walk->next = client ? client->next : walk->port->clients;
    if (!client)
        return false;
    const struct zk_queue *queue = &client->queue;
    *to = (struct words_client){.address = client->address,
                                .port = client->number,
                                .queued = queue->count,
                                .received = queue->counts.received,
                                .sent = queue->counts.sent,
                                .session = queue->session,
                                .last_op = queue->last_op,
                                .last_xid = queue->counts.answered ? queue->last_xid : -1,
                                .last_zxid = queue->last_zxid,
                                .connected_ms = date_of(walk->port, client->since_ms),
                                .answered_ms = date_of(walk->port, queue->last_ms),
                                .timeout_ms = client->timeout_ms,
                                .last_latency_ms = queue->counts.last_ms,
                                .latency = latency_of(&queue->counts)};
    return true;
}

static uint64_t count_outstanding(const struct zk_port *port)
{
    uint64_t count = 0;
    for (const struct zk_client *client = port->clients; client; client = client->next)
        count += client->queue.count;
    return count;
}

static void add_to_output(void *to, const void *at, size_t len)
{
    output_add(to, at, len);
}

static bool is_local(const struct zk_client *client)
{
    return strncmp(client->address, "127.", 4) == 0 || strcmp(client->address, "::1") == 0;
}

void zk_port_count(const struct zk_port *port, struct words_figures *figures)
{
    const struct watches_count watches = watches_count(port->common.watches);
    figures->received = port->common.counts.received;
    figures->sent = port->common.counts.sent;
    figures->connections = port->count;
    figures->outstanding = count_outstanding(port);
    figures->latency = latency_of(&port->common.counts);
    figures->watchers = watches.watchers;
    figures->watched_paths = watches.paths;
    figures->watches = watches.watches;
    figures->port = zk_port_number(port, false);
    figures->tls_port = zk_port_number(port, true);
}

void zk_client_answer_word(struct zk_client *client, const void *word)
{
    const struct zk_port *port = client->port;
    const struct zk_host *host = port->common.host;
    struct client_walk walk = {port, port->clients};
    struct words_figures figures = {0};
    host->status(host->arg, &figures);
    zk_port_count(port, &figures);
    figures.next_client = next_client;
    figures.arg = &walk;
    const bool is_listed = policy_lists(host->policy.words, (struct bytes){word, 4}) ||
                           policy_lists(host->policy.words, bytes_of_text("*"));
    words_answer(word, is_listed || is_local(client), &figures, add_to_output, &client->queue.output);
}

static uint16_t number_of(const struct zk_listener *listener)
{
    struct sockaddr_storage at = {0};
    int len = sizeof at;
    uv_tcp_getsockname(&listener->socket, (struct sockaddr *)&at, &len);
    return ntohs(at.ss_family == AF_INET6 ? ((const struct sockaddr_in6 *)&at)->sin6_port
                                          : ((const struct sockaddr_in *)&at)->sin_port);
}

uint16_t zk_port_number(const struct zk_port *port, bool with_tls)
{
    for (size_t i = 0; i < port->listener_count; i++)
        if ((port->listeners[i].tls != NULL) == with_tls)
            return number_of(&port->listeners[i]);
    return 0;
}
