#include "fs/pactctl/switch/pactd_start.h"

#include <poll.h>

#include "fs/client/text/status_text.h"
#include "fs/job/runner.h"
#include "proto/base/memory.h"
#include "proto/codec.h"
#include "proto/os/clock.h"

enum {
    POLL_MS = 50,
    ANSWER_MS = 1000,
    CONNECT_MS = 3000, /* A member that runs is connected by then. */
};

static bool has_unconverted_member(const struct message_status *status)
{
    for (size_t i = 0; i < status->member_count; i++)
        if (bytes_are(status->members[i].role, ROLE_UNCONVERTED))
            return true;
    return false;
}

static bool reaches_majority(const struct message_status *status)
{
    size_t voters = 0, reached = 0;
    for (size_t i = 0; i < status->member_count; i++) {
        voters += !status->members[i].without_vote;
        reached += !status->members[i].without_vote && status->members[i].reachable;
    }
    return reached > voters / 2;
}

/* If nobody counts as converted, the ensemble has begun earlier, and a majority is enough. */
static enum cluster_stage stage_of_status(const struct message_status *status)
{
    const size_t converted = status_count_converted(status);
    if (status->leader != 0)
        return CLUSTER_SERVING;
    if (converted == 0 ? reaches_majority(status) : converted == status->member_count)
        return CLUSTER_ELECTING;
    return has_unconverted_member(status) ? CLUSTER_UNCONVERTED : CLUSTER_UNREACHABLE;
}

static void note_cluster_status(struct switch_cluster *cluster, const struct message_status *status)
{
    *cluster = (struct switch_cluster){
        .stage = stage_of_status(status), .znodes = status->nodes, .sessions = status->sessions};
    FILE *text = mem_check(fmemopen(cluster->text, sizeof cluster->text - 1, "w"));
    if (cluster->stage != CLUSTER_ELECTING && status_count_converted(status) > 0)
        status_print_switch(text, status);
    else if (status->notice.len > 0)
        fwrite(status->notice.at, 1, status->notice.len, text);
    else
        fputs("it has no leader", text);
    fclose(text);
}

/* A replica on loopback may have no key. */
static void read_replica_keys(const struct host *host, struct link_keys *keys)
{
    char path[PATH_MAX], text[PATH_MAX];
    const bool is_named = read_setting(host->dir.path, "pactd.conf", "key", path, sizeof path);
    if (keys_read(is_named ? path : host_admin_key(host), keys, text, sizeof text) != ERR_OK)
        *keys = (struct link_keys){0};
}

void pactd_start_look(struct switch_run *run)
{
    const struct member_place *place = &run->host->replica.place;
    char address[MEMBER_PLACE_BYTES], text[LIMIT_TEXT_BYTES];
    struct link_keys keys;
    struct buffer reply = {0};
    struct message message;
    struct arena *arena = arena_new();
    snprintf(address, sizeof address, "%s:%u", place->host, place->client_port);
    read_replica_keys(run->host, &keys);
    tool_use(run->tool, address, &keys);
    if (client_status(address, &run->tool->keys, ANSWER_MS, &reply, text, sizeof text) == ERR_OK &&
        decode_message((struct bytes){reply.at, reply.len}, arena, &message) == ERR_OK &&
        message.kind == MESSAGE_STATUS_REPLY)
        note_cluster_status(&run->cluster, &message.status);
    arena_free(arena);
    buffer_free(&reply);
}

int pactd_start_follow(struct switch_run *run)
{
    const struct switch_cluster *cluster = &run->cluster;
    const uint64_t begun_ms = clock_ms();
    for (; clock_ms() - begun_ms < switch_start_timeout_ms(run) && !is_interrupted(); poll(NULL, 0, POLL_MS)) {
        pactd_start_look(run);
        if (cluster->stage == CLUSTER_SERVING || cluster->stage == CLUSTER_UNCONVERTED ||
            (cluster->stage == CLUSTER_UNREACHABLE && clock_ms() - begun_ms >= CONNECT_MS))
            return EXIT_DONE;
    }
    if (cluster->stage == CLUSTER_UNKNOWN)
        return fail("pactd has this host's data, but does not answer; see journalctl -u %s",
                    run->host->replica_unit.name);
    return fail("pactd has this host's data, but the cluster does not serve: %s", cluster->text);
}
