/* health: reports by its exit status whether the ensemble has a working leader, for monitors and scripts. */
#include <stdio.h>

#include "fs/client/text/status_text.h"
#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/codec.h"
#include "proto/health.h"
#include "replica/backup/last_copy.h"

static size_t count_reachable(const struct message_status *status)
{
    size_t count = 0;
    for (size_t i = 0; i < status->member_count; i++)
        count += status->members[i].reachable;
    return count;
}

/* A replica hears from its leader every few milliseconds, so a leader that is reported as reachable has just answered.
 * Returns NULL if there is no such leader. */
static const struct message_member *find_leader(const struct message_status *status)
{
    for (size_t i = 0; i < status->member_count; i++)
        if (status->members[i].id == status->leader && status->members[i].reachable)
            return &status->members[i];
    return NULL;
}

/* Returns whether writes can end. Otherwise `reason` says why not. */
static bool accepts_writes(const struct message_status *status, char reason[NO_QUORUM_BYTES])
{
    const struct message_member *leader = find_leader(status);
    if (leader == NULL)
        no_quorum_text(status, reason, NO_QUORUM_BYTES);
    else if (leader->slow & MEMBER_STALLED)
        snprintf(reason, NO_QUORUM_BYTES, "replica %u leads, but no write ends", leader->id);
    else
        return true;
    return false;
}

/* Names the members that need attention in `line`, and returns them as an array, which the caller owns. Scripts take
 * "replica N" in that line for the leader. */
static json_t *list_problems(const struct message_status *status, FILE *line)
{
    json_t *attention = json_array();
    for (size_t i = 0; i < status->member_count; i++) {
        const struct message_member *member = &status->members[i];
        const char *problem = member_problem(member);
        if (problem == NULL)
            continue;
        fprintf(line, "; member %u at %.*s needs attention (%s)", member->id, (int)member->address.len,
                (const char *)member->address.at, problem);
        json_array_append_new(attention,
                              json_pack("{s:I,s:o,s:s}", "id", (json_int_t)member->id, "address",
                                        json_text(member->address.at, member->address.len), "problem", problem));
    }
    return attention;
}

/* Names the backups of lost writes in `line`, and adds them to `details`. A rollback may be wanted, so such a file does
 * not make the ensemble unhealthy. */
static void list_last_copies(struct bytes notice, FILE *line, json_t *details)
{
    json_t *copies = json_array();
    for (struct last_copy_notice copy; last_copy_next(&notice, &copy);) {
        fputs("; ", line);
        last_copy_print(line, copy);
        json_array_append_new(
            copies, json_pack("{s:I,s:o}", "id", (json_int_t)copy.id, "file", json_text(copy.path.at, copy.path.len)));
    }
    if (json_array_size(copies) > 0)
        json_object_set(details, "last_copies", copies);
    json_decref(copies);
}

/* Takes over `details`, the further fields of the JSON. */
static int tell_health(const struct tool *tool, bool is_healthy, const char *line, json_t *details)
{
    if (tool->json) {
        json_t *result =
            json_pack("{s:b,s:o*}", "healthy", is_healthy, "reason", is_healthy ? NULL : json_text(line, strlen(line)));
        json_object_update(result, details);
        json_print(result);
    } else if (is_healthy) {
        printf("healthy: %s\n", line);
    } else {
        fail("not healthy: %s", line);
    }
    json_decref(details);
    return is_healthy ? EXIT_DONE : EXIT_FAILED;
}

/* Begins `line` for an ensemble that accepts writes, and returns the same as JSON, which the caller owns. */
static json_t *describe_ensemble(const struct message_status *status, FILE *line)
{
    const size_t reachable = count_reachable(status);
    fprintf(line, "replica %u leads, %zu of %zu members can be reached; ", status->leader, reachable,
            status->member_count);
    status_print_tolerance(line, status);
    return json_pack("{s:I,s:I,s:I,s:I}", "leader", (json_int_t)status->leader, "epoch", (json_int_t)status->epoch,
                     "members", (json_int_t)status->member_count, "reachable", (json_int_t)reachable);
}

/* What a healthy ensemble must have beside a working leader. */
struct demands {
    bool is_strict;
    int64_t spared; /* the id of a replica that is about to stop; 0: none */
};

static int judge_status(const struct tool *tool, const struct message_status *status, struct demands demands)
{
    char reason[NO_QUORUM_BYTES] = "", *text = NULL;
    size_t len;
    FILE *line = mem_check(open_memstream(&text, &len));
    const bool works = accepts_writes(status, reason);
    fputs(reason, line);
    json_t *details = works ? describe_ensemble(status, line) : json_object();
    json_t *attention = list_problems(status, line);
    status_print_cut_links(line, status, "; ", "");
    const bool is_needed = works && demands.spared != 0 && !status_can_spare(status, (uint32_t)demands.spared);
    if (is_needed)
        fprintf(line, "; member %u cannot be spared", (uint32_t)demands.spared);
    list_last_copies(status->notice, line, details);
    fclose(line);
    const bool is_healthy = works && !is_needed && !(demands.is_strict && json_array_size(attention) > 0);
    json_object_set_new(details, "failure_tolerance", json_integer(status_failure_tolerance(status)));
    json_object_set_new(details, "attention", attention);
    const int code = tell_health(tool, is_healthy, mem_check(text), details);
    free(text);
    return code;
}

static struct demands parsed;

const struct option_row health_options[] = {
    {"--strict", OPTION_FLAG(parsed.is_strict), "also exit with status 1 if a member needs attention"},
    {"--without", OPTION_NUMBER(parsed.spared, 1, LIMIT_REPLICA_ID, "ID", "the id of a replica"),
     "also exit with status 1 if that replica cannot be spared"},
    {0},
};

int command_health(struct tool *tool, char **words)
{
    (void)words;
    char text[NO_QUORUM_BYTES] = "";
    struct message message;
    struct arena *arena = arena_new();
    int code = status_ask(tool, arena, &message, text, sizeof text);
    if (code == EXIT_DONE && message.kind == MESSAGE_STATUS_REPLY)
        code = judge_status(tool, &message.status, parsed);
    else if (code == EXIT_DONE)
        code = tell_health(tool, false, text, json_object());
    arena_free(arena);
    return code;
}
