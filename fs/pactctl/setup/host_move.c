#include "fs/pactctl/setup/host_move.h"

#include "fs/pactctl/commands/member.h"
#include "fs/pactctl/setup/cluster.h"
#include "fs/pactctl/setup/member_site.h"
#include "fs/pactctl/setup/place.h"
#include "fs/pactctl/tool/connect.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

enum { RECORD_MS = 60000, POLL_MS = 100 };

/* Replaces a host, or a HOST:CLIENTPORT. */
struct renaming {
    char from[MEMBER_PLACE_BYTES], to[MEMBER_PLACE_BYTES];
};

struct move {
    struct host host;
    struct data_dir data;
    struct membership members; /* with the new addresses; empty on a host that only mounts */
    struct renaming renamings[LIMIT_ENSEMBLE];
    size_t count;
    bool has_stopped_replica;
};

static struct member_place *new_place(struct move *move)
{
    return &membership_find(&move->members, move->host.replica.id)->place;
}

/* Returns whether the text begins with this host or address, and not just with a part of a longer one. */
static bool begins_with_address(const char *text, const char *address)
{
    const size_t len = strlen(address);
    return strncmp(text, address, len) == 0 && strchr(":, \t\r\n", text[len]) != NULL;
}

static const struct renaming *find_renaming(const struct move *move, const char *text)
{
    for (size_t i = 0; i < move->count; i++)
        if (begins_with_address(text, move->renamings[i].from))
            return &move->renamings[i];
    return NULL;
}

/* --- the file `servers` --- */

/* The comments stay, because the first one lets the mounts update the file. The caller frees the text. */
static char *rename_servers(const struct move *move)
{
    char *text = NULL;
    size_t text_len;
    FILE *to = mem_check(open_memstream(&text, &text_len));
    for (const char *at = move->host.dir.files[FILE_SERVERS].old; *at != '\0';) {
        const struct renaming *renaming = find_renaming(move, at);
        if (renaming != NULL) {
            fputs(renaming->to, to);
            at += strlen(renaming->from);
        }
        size_t len = strcspn(at, *at == '#' ? "\n" : ", \t\n");
        len += at[len] != '\0';
        fwrite(at, 1, len, to);
        at += len;
    }
    fclose(to);
    return mem_check(text);
}

static int stage_servers(struct move *move)
{
    struct config_dir *dir = &move->host.dir;
    if (!host_has(&move->host, FILE_SERVERS))
        return EXIT_DONE;
    char *text = rename_servers(move);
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
                return fail("replicas %u and %u would share a port of %s", b->id, a->id, a->place.host);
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
    const int code = place_check(&probe, strcmp(replica->listen, replica->place.host) == 0 ? "" : replica->listen);
    if (code == EXIT_DONE && member_site_find(&move->host, &move->data) == SITE_ELSEWHERE)
        return fail("replica %u still runs at %s, so this host is a clone; run pactctl leave here", replica->id,
                    place_client_address(&replica->place).text);
    return code;
}

/* The replica stops before the commit. So a replica that runs has read the file, even after an interrupted command. */
static int stage_and_stop(struct move *move, const char *config)
{
    struct host *host = &move->host;
    int code = check_distinct(&move->members);
    if (code == EXIT_DONE)
        code = check_new_place(move);
    if (code == EXIT_DONE)
        code = config_dir_stage(&host->dir, FILE_PACTD_CONF, config);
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
    char *config = replica_config_moved(&host->dir, &host->replica, &move->members);
    const bool is_done = strcmp(config, host->dir.files[FILE_PACTD_CONF].old) == 0 && data_dir_is_in_use(&move->data);
    const int code = is_done ? EXIT_DONE : stage_and_stop(move, config);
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
    struct renaming *renaming = &move->renamings[move->count++];
    snprintf(renaming->from, sizeof renaming->from, "%s", place_client_address(&replica->place).text);
    snprintf(renaming->to, sizeof renaming->to, "%s", place_client_address(new_place(move)).text);
    if (!member_is_same_place(&replica->place, new_place(move)) || !is_recorded(move))
        code = apply_move(move);
    if (code == EXIT_DONE && (move->host.starts || !move->has_stopped_replica))
        code = await_recorded(move);
    if (code != EXIT_DONE)
        return code;
    char *summary = mem_format("This host is replica %u, at %s.", replica->id, place_text(new_place(move)).text);
    report_move(move, summary);
    free(summary);
    return EXIT_DONE;
}

int host_move(struct tool *tool, const char *address)
{
    struct move move = {0};
    const int code = open_move(&move, tool);
    return close_move(&move, code == EXIT_DONE ? move_member(&move, address) : code);
}

/* --- renumber --- */

static int read_host(const char *text, char host[MEMBER_PLACE_BYTES])
{
    struct member_place place;
    if (place_parse(text, &place) != EXIT_DONE)
        return EXIT_USAGE;
    snprintf(host, MEMBER_PLACE_BYTES, "%s", place.host);
    return strstr(host, text) != NULL ? EXIT_DONE : usage("host renumber takes hosts without ports: %s", text);
}

static int read_renaming(struct move *move, char *pair)
{
    const char *from = strsep(&pair, "=");
    struct renaming renaming;
    if (pair == NULL || move->count == LIMIT_ENSEMBLE)
        return usage("host renumber takes up to %u pairs of hosts, each as OLD=NEW", (unsigned)LIMIT_ENSEMBLE);
    if (read_host(from, renaming.from) != EXIT_DONE || read_host(pair, renaming.to) != EXIT_DONE)
        return EXIT_USAGE;
    if (find_renaming(move, renaming.from) != NULL)
        return usage("host renumber: %s is given twice", from);
    move->renamings[move->count++] = renaming;
    return EXIT_DONE;
}

/* If a new host were an old one too, a second run of the command would move that member again. */
static int read_renamings(struct move *move, size_t count, char **pairs)
{
    for (size_t i = 0; i < count; i++)
        if (read_renaming(move, pairs[i]) != EXIT_DONE)
            return EXIT_USAGE;
    for (size_t i = 0; i < count; i++)
        if (find_renaming(move, move->renamings[i].to) != NULL)
            return usage("host renumber: %s is both an old and a new host", move->renamings[i].to);
    return EXIT_DONE;
}

static bool knows_host(const struct move *move, const char *name)
{
    const char *at = move->host.dir.files[FILE_SERVERS].old;
    for (; at != NULL; at = strpbrk(at, ",\n")) {
        at += strspn(at, ", \t\n");
        if (begins_with_address(at, name))
            return true;
    }
    for (size_t i = 0; i < move->members.count; i++)
        if (strcmp(move->members.list[i].place.host, name) == 0)
            return true;
    return false;
}

/* One unknown host is no error, because this host may have missed a change of the members. */
static int check_known(const struct move *move)
{
    size_t known = 0;
    for (const struct renaming *renaming = move->renamings; renaming < move->renamings + move->count; renaming++) {
        if (knows_host(move, renaming->from) || knows_host(move, renaming->to))
            known++;
        else
            fail("warning: this host knows no member at %s", renaming->from);
    }
    return known > 0 ? EXIT_DONE : fail("%s has none of these hosts", move->host.dir.path);
}

static int renumber(struct move *move)
{
    int code = check_known(move);
    for (size_t i = 0; i < move->members.count && code == EXIT_DONE; i++) {
        struct member_place *place = &move->members.list[i].place;
        const struct renaming *renaming = find_renaming(move, place->host);
        if (renaming != NULL)
            code = place_update(renaming->to, place);
    }
    if (code == EXIT_DONE)
        code = apply_move(move);
    if (code == EXIT_DONE)
        report_move(move, "This host has the new addresses.");
    return code;
}

int host_renumber(struct tool *tool, size_t count, char **pairs)
{
    struct move move = {0};
    if (read_renamings(&move, count, pairs) != EXIT_DONE)
        return EXIT_USAGE;
    const int code = open_move(&move, tool);
    return close_move(&move, code == EXIT_DONE ? renumber(&move) : code);
}
