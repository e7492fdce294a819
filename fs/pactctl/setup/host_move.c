#include "fs/pactctl/setup/host_move.h"

#include "fs/pactctl/commands/member.h"
#include "fs/pactctl/setup/cluster.h"
#include "fs/pactctl/setup/inquiry.h"
#include "fs/pactctl/setup/member_site.h"
#include "fs/pactctl/setup/missed_move.h"
#include "fs/pactctl/setup/place.h"
#include "fs/pactctl/setup/renumbering.h"
#include "fs/pactctl/tool/connect.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

enum {
    RECORD_MS = 60000,
    JOIN_MS = 3000,            /* A replica that has just started finds its leader within this time. */
    RENUMBER_SURVEY_MS = 1000, /* The wait is short, because during a renumbering the others rarely answer. */
    POLL_MS = 100,
};

struct move {
    struct host host;
    struct data_dir data;
    struct membership members; /* with the new addresses; empty on a host that only mounts */
    struct renamings renamings;
    struct member_survey survey;
    uint32_t survey_ms;
    bool may_move_back; /* It is `host move` with the address that pactd.conf has already. */
    bool has_stopped_replica;
};

static struct member_place *new_place(struct move *move)
{
    return &membership_find(&move->members, move->host.replica.id)->place;
}

static int stage_servers(struct move *move)
{
    struct config_dir *dir = &move->host.dir;
    if (!host_has(&move->host, FILE_SERVERS))
        return EXIT_DONE;
    char *text = servers_renamed(dir->files[FILE_SERVERS].old, &move->renamings);
    const int code =
        strcmp(text, dir->files[FILE_SERVERS].old) != 0 ? config_dir_stage(dir, FILE_SERVERS, text) : EXIT_DONE;
    free(text);
    return code;
}

/* --- the replica --- */

static bool has_port(const struct member_place *place, uint16_t port)
{
    return place->peer_port == port || place->client_port == port;
}

static int check_distinct(const struct membership *members)
{
    for (const struct listed *a = members->list; a < members->list + members->count; a++)
        for (const struct listed *b = members->list; b < a; b++)
            if (strcmp(a->place.host, b->place.host) == 0 &&
                (has_port(&a->place, b->place.peer_port) || has_port(&a->place, b->place.client_port)))
                return fail(
                    "replicas %u and %u would share a port of %s; for a swap, give all pairs to one host renumber",
                    b->id, a->id, a->place.host);
    return EXIT_DONE;
}

/* A mistake must not stop the replica. The ports that the replica itself may still hold are left out. */
static int check_new_place(struct move *move)
{
    const struct replica_config *replica = &move->host.replica;
    struct member_place probe = *new_place(move);
    if (member_is_same_place(&probe, &replica->place))
        return EXIT_DONE;
    if (!replica->has_data)
        return fail("%s has no data, so the members would not know this replica; see --replace in pactctl help join",
                    replica->data);
    if (data_dir_is_in_use(&move->data)) {
        probe.peer_port = has_port(&replica->place, probe.peer_port) ? 0 : probe.peer_port;
        probe.client_port = has_port(&replica->place, probe.client_port) ? 0 : probe.client_port;
    }
    int code = place_check(&probe, strcmp(replica->listen, replica->place.host) == 0 ? "" : replica->listen);
    for (size_t i = 0; i < move->members.count && code == EXIT_DONE; i++)
        code = place_check_reachable(new_place(move), place_client_address(&move->members.list[i].place).text);
    if (code == EXIT_DONE && member_site_find(&move->host, &move->data) == SITE_ELSEWHERE)
        return fail("replica %u still runs at %s, so this host is a clone; run pactctl leave here", replica->id,
                    place_client_address(&replica->place).text);
    return code;
}

/* Two replicas that both ask to be the member could each help to elect a leader. */
static int check_no_copy(struct move *move)
{
    member_site_survey(&move->host, &move->data, &move->members, move->survey_ms, &move->survey);
    if (*move->survey.copy == '\0')
        return EXIT_DONE;
    return fail("replica %u runs at %s, on a copy of this host; stop that replica first, or run pactctl leave here",
                move->host.replica.id, move->survey.copy);
}

/* An original that had once moved to its present address has the right pactd.conf, but no longer asks for it. */
static bool has_stopped_asking(const struct move *move)
{
    return move->may_move_back && replica_config_has_saved(&move->host.dir, &move->members);
}

/* Returns whether the replica stays without a leader, although other members answer. */
static bool is_shut_out(const struct move *move)
{
    for (const uint64_t until_ms = clock_boot_ms() + JOIN_MS; move->survey.answers > 0; pause_ms(POLL_MS)) {
        const enum replica_answer own = member_site_ask_own(&move->host);
        if (own == REPLICA_SERVING || own == REPLICA_SILENT)
            return false;
        if (is_interrupted() || clock_boot_ms() > until_ms)
            return true;
    }
    return false;
}

/* A reboot in the middle of a commit has started the replica with the former file. */
static bool needs_restart(const struct move *move, const char *config)
{
    const struct config_dir *dir = &move->host.dir;
    if (strcmp(config, dir->files[FILE_PACTD_CONF].old) != 0 || dir->has_finished_commit)
        return true;
    return !data_dir_is_in_use(&move->data) || (has_stopped_asking(move) && is_shut_out(move));
}

/* The replica stops before the commit. So a replica that runs has read the file, even after an interrupted command. */
static int stage_and_stop(struct move *move, const char *config)
{
    struct host *host = &move->host;
    int code = config_dir_stage(&host->dir, FILE_PACTD_CONF, config);
    if (code == EXIT_DONE && is_interrupted())
        code = fail("interrupted");
    if (code == EXIT_DONE && host->has_systemd)
        code = unit_stop(host->replica_unit.name);
    if (code == EXIT_DONE)
        code = data_dir_lock(&move->data);
    data_dir_unlock(&move->data);
    move->has_stopped_replica = code == EXIT_DONE;
    return code;
}

static int stage_replica(struct move *move)
{
    struct host *host = &move->host;
    int code = check_distinct(&move->members);
    if (code == EXIT_DONE)
        code = check_new_place(move);
    if (code == EXIT_DONE)
        code = check_no_copy(move);
    if (code != EXIT_DONE)
        return code;
    char *config = replica_config_moved(&host->dir, &host->replica, &move->members);
    code = needs_restart(move, config) ? stage_and_stop(move, config) : EXIT_DONE;
    free(config);
    return code;
}

/* --- the steps of both commands --- */

static int open_move(struct move *move, struct tool *tool)
{
    struct host *host = &move->host;
    move->data = (struct data_dir){.fd = -1, .lock = -1};
    int code = host_open(host, tool, false);
    if (code != EXIT_DONE || !host->replica.is_configured)
        return code;
    if (host->replica.id == 0)
        return fail("%s does not say which member this host is", host->dir.files[FILE_PACTD_CONF].path);
    replica_config_known_members(&host->dir, &host->replica, &move->members);
    code = host_use_key(host, host_admin_key(host));
    return code == EXIT_DONE ? data_dir_open(&move->data, host->replica.data) : code;
}

static int apply_move(struct move *move)
{
    struct host *host = &move->host;
    int code = stage_servers(move);
    if (code == EXIT_DONE && host->replica.is_configured)
        code = stage_replica(move);
    if (code == EXIT_DONE)
        code = config_dir_commit(&host->dir);
    if (code == EXIT_DONE && move->has_stopped_replica && has_stopped_asking(move))
        code = replica_config_forget_saved(&host->dir);
    if (code == EXIT_DONE && host->starts && move->has_stopped_replica)
        code = unit_start(&host->replica_unit);
    return code;
}

static void report_move(const struct move *move, const char *summary)
{
    const struct host *host = &move->host;
    const bool has_changed = move->has_stopped_replica || host->dir.files[FILE_SERVERS].is_committed;
    json_t *commands = host_start_commands(host, move->has_stopped_replica, false);
    if (host->tool->json)
        json_print(json_pack("{s:b,s:b,s:O}", "changed", has_changed, "started", host->starts, "commands", commands));
    else
        host_print(summary, commands);
    json_decref(commands);
}

static int close_move(struct move *move, int code)
{
    data_dir_close(&move->data);
    return host_close(&move->host, code);
}

/* --- move --- */

/* Until a list is logged, a replica can have a leader only if both were given the same addresses. */
static bool is_recorded(struct move *move)
{
    struct tool *tool = move->host.tool;
    struct membership logged;
    snprintf(tool->address, sizeof tool->address, "%s", place_client_address(new_place(move)).text);
    const bool has_list = cluster_ask_replica(tool, tool->address, move->host.replica.id) == REPLICA_SERVING &&
                          connect_quietly(tool, FOR_QUERIES) == ERR_OK && member_list(tool, &logged) == EXIT_DONE;
    tool_close(tool);
    if (!has_list)
        return false;
    const struct listed *own = membership_find(&logged, move->host.replica.id);
    return logged.count == 0 || (own != NULL && member_is_same_place(&own->place, new_place(move)));
}

static int await_recorded(struct move *move)
{
    for (const uint64_t until_ms = clock_boot_ms() + RECORD_MS; !is_recorded(move); pause_ms(POLL_MS))
        if (is_interrupted() || clock_boot_ms() > until_ms)
            return fail("the cluster has not recorded the new address yet, and the replica keeps asking; check that "
                        "both ports are open between all members, and see pactctl status");
    missed_move_warn(&move->host, place_client_address(new_place(move)).text);
    return EXIT_DONE;
}

static int move_member(struct move *move, const char *address)
{
    const struct replica_config *replica = &move->host.replica;
    if (!replica->is_configured)
        return fail("this host runs no replica; run the command on the member's own host");
    int code = place_update(address, new_place(move));
    if (code != EXIT_DONE)
        return code;
    struct renaming *renaming = &move->renamings.list[move->renamings.count++];
    snprintf(renaming->from, sizeof renaming->from, "%s", place_client_address(&replica->place).text);
    snprintf(renaming->to, sizeof renaming->to, "%s", place_client_address(new_place(move)).text);
    const bool is_same_place = member_is_same_place(&replica->place, new_place(move));
    move->may_move_back = is_same_place && move->members.count > 1;
    if (!is_same_place || !is_recorded(move))
        code = apply_move(move);
    if (code == EXIT_DONE && (move->host.starts || !move->has_stopped_replica))
        code = await_recorded(move);
    else if (code == EXIT_DONE)
        missed_move_forewarn(&move->host, &move->members, &move->survey);
    if (code != EXIT_DONE)
        return code;
    char *summary = mem_format("This host is replica %u, at %s.", replica->id, place_text(new_place(move)).text);
    report_move(move, summary);
    free(summary);
    return EXIT_DONE;
}

int host_move(struct tool *tool, char **words)
{
    struct move move = {.survey_ms = INQUIRY_MS};
    const int code = open_move(&move, tool);
    return close_move(&move, code == EXIT_DONE ? move_member(&move, words[0]) : code);
}

/* --- renumber --- */

static int renumber(struct move *move)
{
    int code = renumbering_plan(&move->host, &move->renamings, &move->members);
    if (code == EXIT_DONE)
        code = apply_move(move);
    if (code == EXIT_DONE)
        report_move(move, "This host has the new addresses.");
    return code;
}

int host_renumber(struct tool *tool, char **words)
{
    struct move move = {.survey_ms = RENUMBER_SURVEY_MS};
    if (renamings_parse(&move.renamings, (size_t)count_words(words), words) != EXIT_DONE)
        return EXIT_USAGE;
    const int code = open_move(&move, tool);
    return close_move(&move, code == EXIT_DONE ? renumber(&move) : code);
}
