/* health: reports by its exit status whether the ensemble has a working leader, for monitors and scripts. */
#include <stdio.h>

#include "fs/client/text/status_text.h"
#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/codec.h"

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

static int tell_healthy(const struct tool *tool, const struct message_status *status)
{
    size_t reachable = count_reachable(status);
    if (tool->json)
        json_print(json_pack("{s:b,s:I,s:I,s:I,s:I}", "healthy", true, "leader", (json_int_t)status->leader, "epoch",
                             (json_int_t)status->epoch, "members", (json_int_t)status->member_count, "reachable",
                             (json_int_t)reachable));
    else
        printf("healthy: replica %u leads, %zu of %zu members can be reached\n", status->leader, reachable,
               status->member_count);
    return EXIT_DONE;
}

static int tell_unhealthy(const struct tool *tool, const char *reason)
{
    if (!tool->json)
        return fail("not healthy: %s", reason);
    json_print(json_pack("{s:b,s:s}", "healthy", false, "reason", reason));
    return EXIT_FAILED;
}

int command_health(struct tool *tool, int count, char **words)
{
    char text[NO_QUORUM_BYTES] = "";
    struct message message;
    if (count != 1)
        return usage("%s takes nothing", words[0]);
    struct arena *arena = arena_new();
    int code = status_ask(tool, arena, &message, text, sizeof text);
    bool answered = code == EXIT_DONE && message.kind == MESSAGE_STATUS_REPLY;
    const struct message_member *leader = answered ? find_leader(&message.status) : NULL;
    if (leader && (leader->slow & MEMBER_STALLED)) {
        snprintf(text, sizeof text, "replica %u leads, but no write ends", leader->id);
        code = tell_unhealthy(tool, text);
    } else if (leader) {
        code = tell_healthy(tool, &message.status);
    } else if (code == EXIT_DONE) {
        if (answered)
            no_quorum_text(&message.status, text, sizeof text);
        code = tell_unhealthy(tool, text);
    }
    arena_free(arena);
    return code;
}
