/* Asks the servers for their status, without a session. */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "fs/client/servers.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/codec.h"

/* A quick first round finds a healthy server. A second round gives slow servers more time. */
enum { STATUS_QUICK_MS = 500, STATUS_PATIENT_MS = 3000 };
enum { STATUS_SURVEY_MS = 1000 }; /* the timeout for each server when all are queried once */

static bool decode(const struct buffer *reply, struct arena *arena, struct message *message)
{
    arena_reset(arena);
    return decode_message((struct bytes){reply->at, reply->len}, arena, message) == ERR_OK &&
           message->kind == MESSAGE_STATUS_REPLY;
}

static int ask(struct tool *tool, const char *server, uint32_t timeout_ms, struct buffer *reply, char *text,
               size_t text_len)
{
    int code = client_status(server, &tool->keys, timeout_ms, reply, text, text_len);
    if (code == ERR_BAD_KEY && drop_default_key(tool))
        code = client_status(server, &tool->keys, timeout_ms, reply, text, text_len);
    if (code == ERR_BAD_KEY)
        snprintf(text, text_len, "%s: %s", server, refusal_text(tool, code));
    return code;
}

/* Queries the servers in turn until one knows a leader. `best` gets that answer, or else the first answer. */
static void ask_all(struct tool *tool, uint32_t timeout_ms, struct buffer *best, struct arena *arena, char *text,
                    size_t text_len)
{
    char servers[sizeof tool->address], *rest = NULL;
    struct message message;
    memcpy(servers, tool->address, sizeof servers);
    for (char *server = strtok_r(servers, ",", &rest); server != NULL; server = strtok_r(NULL, ",", &rest)) {
        struct buffer reply = {0};
        int code = ask(tool, server, timeout_ms, &reply, text, text_len);
        if (code != ERR_OK)
            continue;
        bool leader = decode(&reply, arena, &message) && message.status.leader != 0;
        if (leader || best->len == 0) {
            buffer_free(best);
            *best = reply;
        } else {
            buffer_free(&reply);
        }
        if (leader)
            return;
    }
}

/* A host name that does not resolve is skipped. A malformed address is an error. */
static int check_servers(const struct tool *tool)
{
    struct servers servers;
    char text[256];
    return servers_read(&servers, tool->address, 0, text, sizeof text) == ERR_OK ? EXIT_DONE : usage("%s", text);
}

void status_query(struct tool *tool, struct arena *arena, struct message *message, char *text, size_t text_len)
{
    struct buffer reply = {0};
    ask_all(tool, STATUS_QUICK_MS, &reply, arena, text, text_len);
    if (reply.len == 0)
        ask_all(tool, STATUS_PATIENT_MS, &reply, arena, text, text_len);
    if (reply.len == 0 || !decode(&reply, arena, message)) {
        *message = (struct message){0};
        if (reply.len > 0)
            snprintf(text, text_len, "the replica's answer cannot be decoded");
    }
    buffer_free(&reply);
}

int status_ask(struct tool *tool, struct arena *arena, struct message *message, char *text, size_t text_len)
{
    int code = tool_find(tool);
    if (code == EXIT_DONE)
        code = check_servers(tool);
    if (code == EXIT_DONE)
        status_query(tool, arena, message, text, text_len);
    return code;
}

void status_list_servers(const struct tool *tool, const struct message_status *status, char list[SERVERS_TEXT_BYTES])
{
    struct servers servers;
    char text[256];
    servers_read(&servers, tool->address, 0, text, sizeof text);
    servers_follow(&servers, status->members, status->member_count);
    servers_print(&servers, list);
}

static uint64_t own_zxid(const struct message_status *status)
{
    for (size_t i = 0; i < status->member_count; i++)
        if (status->members[i].id == status->replica)
            return status->members[i].zxid;
    return 0;
}

int status_find_newest(struct tool *tool, char *newest, size_t cap)
{
    char servers[sizeof tool->address], text[256], *rest = NULL;
    uint64_t best = 0;
    int code = tool_find(tool);
    if (code == EXIT_DONE)
        code = check_servers(tool);
    if (code != EXIT_DONE)
        return code;
    struct arena *arena = arena_new();
    *newest = '\0';
    memcpy(servers, tool->address, sizeof servers);
    for (char *server = strtok_r(servers, ",", &rest); server != NULL && best != UINT64_MAX;
         server = strtok_r(NULL, ",", &rest)) {
        struct buffer reply = {0};
        struct message message;
        if (ask(tool, server, STATUS_SURVEY_MS, &reply, text, sizeof text) == ERR_OK &&
            decode(&reply, arena, &message) && (message.status.leader != 0 || own_zxid(&message.status) >= best)) {
            best = message.status.leader != 0 ? UINT64_MAX : own_zxid(&message.status);
            snprintf(newest, cap, "%s", message.status.leader != 0 ? "" : server);
        }
        buffer_free(&reply);
    }
    arena_free(arena);
    return EXIT_DONE;
}
