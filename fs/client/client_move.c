/* Finds another replica for a client that is served badly. The client keeps its link until that replica has answered,
 * because a bad replica is better than none. All of this runs in the client thread. */
#include "fs/client/client_internal.h"
#include "proto/os/clock.h"

enum { SEARCH_MS = LINK_SILENCE_MS }; /* After this time the client looks again at whether it has a reason to move. */

/* A replica that is electing is better than a silent one, and has the next leader soonest. */
static enum probe_answer judge_refuge(void *arg, const struct message_status *status)
{
    struct client *client = arg;
    const enum probe_answer answer = client_members_judge_candidate(client, status);
    return answer == PROBE_NO_LEADER && client->move.reason == MOVE_SILENT ? PROBE_LEADER : answer;
}

static void begin_search(struct client *client, uint64_t now_ms)
{
    struct client_move *move = &client->move;
    const struct servers *servers = &client->servers;
    move->probe = probe_new(&client->keys, judge_refuge, client, now_ms);
    move->begun_ms = move->round_ms = now_ms;
    for (size_t step = 1; step < servers->count; step++) {
        const struct server_entry *server = &servers->list[(servers->current + step) % servers->count];
        if (server->not_before_ms <= now_ms + CLIENT_AVOID_MS) /* Otherwise it has just refused this client. */
            probe_add(move->probe, server->address);
    }
}

uint64_t client_move_search(struct client *client)
{
    struct client_move *move = &client->move;
    const uint64_t now_ms = clock_boot_ms();
    if (move->probe != NULL && now_ms >= move->begun_ms + SEARCH_MS)
        client_move_stop(client);
    if (move->reason == MOVE_NONE)
        return UINT64_MAX;
    if (move->probe == NULL)
        begin_search(client, now_ms);
    if (now_ms >= move->round_ms + CLIENT_AVOID_MS) {
        probe_begin_round(move->probe);
        move->round_ms = now_ms;
    }
    const uint64_t due_ms = probe_run(move->probe, now_ms);
    return probe_count(move->probe, PROBE_LEADER) > 0 ? now_ms : due_ms; /* A link that is up is watched often. */
}

const char *client_move_target(struct client *client)
{
    return client->move.probe != NULL ? probe_next_with_leader(client->move.probe) : NULL;
}

void client_move_stop(struct client *client)
{
    probe_destroy(client->move.probe);
    client->move = (struct client_move){.reason = MOVE_NONE};
}
