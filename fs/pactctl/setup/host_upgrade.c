#include "fs/pactctl/setup/host_upgrade.h"

#include <inttypes.h>

#include "fs/job/runner.h"
#include "fs/pactctl/setup/mounts.h"
#include "fs/pactctl/setup/place.h"
#include "proto/base/memory.h"
#include "proto/codec.h"
#include "proto/health.h"
#include "proto/os/clock.h"

enum { DEFAULT_PATIENCE_MS = 120000, POLL_MS = 200 };

/* --- what runs --- */

/* Takes a line of /proc/PID/maps. The kernel also shows shared memory as a deleted file. */
static bool is_replaced_code(const char *line)
{
    char permissions[sizeof "r-xp"];
    const char *path = strchr(line, '/');
    if (path == NULL || sscanf(line, "%*s %4s", permissions) != 1 || strcmp(permissions, "r-xp") != 0)
        return false;
    return strstr(path, " (deleted)\n") != NULL && strstr(path, "/memfd:") != path;
}

/* Returns whether the unit's program, or one of its libraries, has been replaced. */
static bool runs_replaced(const char *unit)
{
    char *path = mem_format("/proc/%" PRIu64 "/maps", unit_number(unit, "MainPID"));
    FILE *maps = fopen(path, "re");
    free(path);
    if (maps == NULL)
        return false;
    char *line = NULL;
    bool found = false;
    for (size_t room = 0; !found && getline(&line, &room, maps) > 0;)
        found = is_replaced_code(line);
    free(line);
    fclose(maps);
    return found;
}

bool host_replica_is_outdated(const struct host *host)
{
    return host->has_systemd && runs_replaced(host->replica_unit.name);
}

json_t *host_outdated_mounts(const struct host *host)
{
    json_t *outdated = json_array();
    struct paths units = host->has_systemd ? units_matching("pactfs*.service") : (struct paths){0};
    for (size_t i = 0; i < units.count; i++) {
        char *point = mounts_point_of(units.list[i]);
        if (point != NULL && runs_replaced(units.list[i]))
            json_array_append_new(outdated, json_string(units.list[i]));
        free(point);
    }
    free_paths(&units);
    return outdated;
}

/* --- the replica --- */

enum awaited_members { OTHER_VOTERS, OWN_MEMBER };

/* Returns the first awaited member that does not take part in the writes, or NULL. */
static const struct message_member *find_unhealthy(const struct message_status *status, uint32_t own,
                                                   enum awaited_members awaited)
{
    for (size_t i = 0; i < status->member_count; i++) {
        const struct message_member *member = &status->members[i];
        const bool counts = awaited == OWN_MEMBER ? member->id == own : member->id != own && !member->without_vote;
        const bool serves = bytes_are(member->role, "leader") || bytes_are(member->role, "follower") ||
                            bytes_are(member->role, "observer");
        if (counts && (!serves || !member->reachable || (member->slow & (MEMBER_STALLED | MEMBER_LAGS))))
            return member;
    }
    return NULL;
}

/* Returns whether two other voters cannot reach each other, and so might elect no leader. */
static bool find_cut_link(const struct message_status *status, uint32_t own, char *reason, size_t reason_len)
{
    const struct message_member *end = status->members + status->member_count;
    for (const struct message_member *one = status->members; one < end; one++)
        for (const struct message_member *other = one + 1; other < end; other++) {
            if (one->id == own || other->id == own || one->without_vote || other->without_vote ||
                !id_set_has(&one->cut_links, other->id))
                continue;
            snprintf(reason, reason_len, "replicas %u and %u cannot reach each other", one->id, other->id);
            return true;
        }
    return false;
}

static bool are_healthy(const struct host *host, enum awaited_members awaited, char *reason, size_t reason_len)
{
    struct message message;
    struct arena *arena = arena_new();
    status_query(host->tool, arena, &message, reason, reason_len);
    const bool has_answered = message.kind == MESSAGE_STATUS_REPLY;
    const struct message_member *member =
        has_answered ? find_unhealthy(&message.status, host->replica.id, awaited) : NULL;
    if (member != NULL)
        snprintf(reason, reason_len, "replica %u is not healthy (%.*s)", member->id, (int)member->role.len,
                 (const char *)member->role.at);
    const bool are_well =
        has_answered && member == NULL &&
        (awaited == OWN_MEMBER || !find_cut_link(&message.status, host->replica.id, reason, reason_len));
    arena_free(arena);
    return are_well;
}

static int await_members(const struct host *host, enum awaited_members awaited, uint64_t patience_ms)
{
    char reason[PATH_MAX] = "";
    const uint64_t limit_ms = patience_ms != 0 ? patience_ms : DEFAULT_PATIENCE_MS;
    for (const uint64_t began_ms = clock_boot_ms(); !are_healthy(host, awaited, reason, sizeof reason);
         pause_ms(POLL_MS))
        if (is_interrupted() || clock_boot_ms() - began_ms > limit_ms)
            return fail("%s; %s", reason,
                        awaited == OWN_MEMBER ? "upgrade no other replica, and see journalctl -u pactd"
                                              : "this replica was not restarted");
    return EXIT_DONE;
}

static int prepare_questions(struct host *host)
{
    if (host->replica.id == 0)
        return fail("%s does not say which member this host is", host->dir.files[FILE_PACTD_CONF].path);
    return host_use_key(host, host_admin_key(host));
}

/* The restart of a replica that is down costs no vote, so that restart waits for nobody. */
int host_await_other_voters(struct host *host, uint64_t patience_ms)
{
    const int code = prepare_questions(host);
    if (code != EXIT_DONE || !unit_is_active(host->replica_unit.name))
        return code;
    return await_members(host, OTHER_VOTERS, patience_ms);
}

/* The replica itself is asked, because the other members may still report the former process. */
int host_await_own_member(struct host *host, uint64_t patience_ms)
{
    snprintf(host->tool->address, sizeof host->tool->address, "%s", place_client_address(&host->replica.place).text);
    return await_members(host, OWN_MEMBER, patience_ms);
}

static int upgrade_replica(struct host *host, uint64_t patience_ms, json_t *upgraded)
{
    const char *unit = host->replica_unit.name;
    if (!host->replica.is_configured)
        return EXIT_DONE;
    const bool restarts = !unit_is_active(unit) || host_replica_is_outdated(host);
    int code = restarts ? host_await_other_voters(host, patience_ms) : prepare_questions(host);
    if (code == EXIT_DONE && restarts)
        code = unit_command("restart", NULL, unit);
    if (code != EXIT_DONE)
        return code;
    if (restarts)
        json_array_append_new(upgraded, json_string(unit));
    return host_await_own_member(host, patience_ms);
}

/* --- the mounts --- */

/* systemd would queue the reload of a mount that still waits for a replica. */
static int upgrade_mount(const char *unit, bool force)
{
    if (unit_is_active(unit) && unit_command("reload", NULL, unit) == EXIT_DONE && !runs_replaced(unit))
        return EXIT_DONE;
    if (force && !is_interrupted())
        return unit_command("restart", NULL, unit);
    return fail("%s keeps its old program; --force restarts the mount, which ends its locks", unit);
}

static int upgrade_mounts(const struct host *host, bool force, json_t *upgraded)
{
    json_t *outdated = host_outdated_mounts(host);
    int code = EXIT_DONE;
    for (size_t i = 0; i < json_array_size(outdated); i++) {
        json_t *unit = json_array_get(outdated, i);
        if (!is_interrupted() && upgrade_mount(json_string_value(unit), force) == EXIT_DONE)
            json_array_append(upgraded, unit);
        else
            code = EXIT_FAILED;
    }
    json_decref(outdated);
    return code;
}

int host_upgrade(struct tool *tool, const char *part, bool force, uint64_t patience_ms)
{
    struct host host;
    const bool is_replica = strcmp(part, "replica") == 0;
    if (is_replica ? force : strcmp(part, "mounts") != 0 || patience_ms != 0)
        return WRONG_ARGUMENTS;
    int code = host_open(&host, tool, false);
    if (code == EXIT_DONE && !host.has_systemd)
        code = fail("host upgrade needs systemd, and the configuration in " DEFAULT_CONFIG_DIR);
    if (code != EXIT_DONE)
        return host_close(&host, code);
    json_t *upgraded = json_array();
    code = is_replica ? upgrade_replica(&host, patience_ms, upgraded) : upgrade_mounts(&host, force, upgraded);
    const size_t count = json_array_size(upgraded);
    if (tool->json)
        json_print(json_pack("{s:b,s:O}", "changed", count > 0, "upgraded", upgraded));
    else if (count == 0 && code == EXIT_DONE)
        puts("Nothing is outdated.");
    for (size_t i = 0; i < count && !tool->json; i++)
        printf("%s now runs the installed program.\n", json_string_value(json_array_get(upgraded, i)));
    json_decref(upgraded);
    return host_close(&host, code);
}
