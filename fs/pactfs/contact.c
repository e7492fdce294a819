#include "fs/pactfs/contact.h"

#include <poll.h>
#include <semaphore.h>
#include <sodium.h>
#include <string.h>

#include "fs/client/client.h"
#include "fs/mount/base/handover.h"
#include "proto/os/clock.h"

enum { CONTACT_MS = 5000, ASK_AGAIN_MS = 100 };

/* After ERR_OK, the caller closes the client. */
static int connect_client(const struct options *options, const char *servers, struct client **client, char *text,
                          size_t text_len)
{
    const struct client_options reach = {.servers = servers,
                                         .keys = options->mount.keys,
                                         .key_file = options->mount.key_file,
                                         .observer = true,
                                         .asks_only = true,
                                         .unknown_hosts = true};
    int code = client_open(&reach, client, text, text_len);
    if (code != ERR_OK)
        return code;
    code = client_wait_ready(*client, CONTACT_MS);
    if (code == ERR_OK)
        return code;
    client_close(*client);
    return error_say(code, text, text_len, "%s", client_ready_text(&reach.keys, code));
}

int contact_replica(const struct options *options, char *text, size_t text_len)
{
    const struct client_handover *handover = &options->mount.handover->client;
    const char *servers = options->addresses;
    char members[SERVERS_TEXT_BYTES];
    struct client *client;
    if (options->directory)
        return ERR_OK;
    if (atomic_load(&handover->members_zxid)) {
        servers_print(&handover->servers, members);
        servers = members;
    }
    const int code = connect_client(options, servers, &client, text, text_len);
    if (code == ERR_OK)
        client_close(client);
    return code;
}

struct cluster_query {
    sem_t answered;
    uint8_t cluster[CLUSTER_ID_BYTES];
};

static void note_cluster(void *arg, const struct message_status *status)
{
    struct cluster_query *query = arg;
    if (status)
        memcpy(query->cluster, status->cluster, sizeof query->cluster);
    sem_post(&query->answered);
}

/* Returns ERR_BUSY if the chosen server names no cluster, as a new member does until it has joined. */
static int compare_cluster(const struct options *options, char *text, size_t text_len)
{
    struct cluster_query query = {.cluster = {0}};
    struct client *client;
    const int code = connect_client(options, options->addresses, &client, text, text_len);
    if (code != ERR_OK)
        return code;
    sem_init(&query.answered, 0, 0);
    client_ask(client, note_cluster, &query);
    while (sem_wait(&query.answered) != 0)
        ;
    client_close(client);
    sem_destroy(&query.answered);
    if (sodium_is_zero(query.cluster, sizeof query.cluster))
        return error_say(ERR_BUSY, text, text_len, "the servers belong to no cluster yet");
    if (memcmp(query.cluster, options->mount.handover->client.cluster, sizeof query.cluster) != 0)
        return error_say(ERR_OTHER_CLUSTER, text, text_len, "the running mount belongs to another cluster");
    return ERR_OK;
}

int contact_same_cluster(const struct options *options, char *text, size_t text_len)
{
    const uint64_t until_ms = clock_ms() + CONTACT_MS;
    int code;
    if (options->directory)
        return ERR_OK;
    while ((code = compare_cluster(options, text, text_len)) == ERR_BUSY && clock_ms() < until_ms)
        poll(NULL, 0, ASK_AGAIN_MS);
    if (code != ERR_OK || !atomic_load(&options->mount.handover->client.members_zxid))
        return code;
    return contact_replica(options, text, text_len);
}
