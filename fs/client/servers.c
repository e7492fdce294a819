#include "fs/client/servers.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/errors.h"
#include "replica/net/address.h"

static int add_server(struct servers *servers, const char *at, size_t len, char *text, size_t text_len)
{
    struct address resolved;
    if (servers->count == LIMIT_SERVERS)
        return error_say(ERR_INVALID, text, text_len, "more than %u servers", LIMIT_SERVERS);
    struct server_entry *server = &servers->list[servers->count++];
    snprintf(server->address, sizeof server->address, "%.*s", (int)(len < INT32_MAX ? len : INT32_MAX), at);
    int code = ERR_INVALID;
    if (len > 0 && len < sizeof server->address)
        code = address_resolve(server->address, &resolved);
    if (code == ERR_UNREACHABLE)
        snprintf(text, text_len, "no such host: '%s'", server->address);
    else if (code != ERR_OK)
        snprintf(text, text_len, "not an address (HOST:PORT): '%s'", server->address);
    return code;
}

int servers_parse(struct servers *servers, const char *text_list, uint32_t seed, char *text, size_t text_len)
{
    size_t found = 0;
    memset(servers, 0, sizeof *servers);
    *text = '\0';
    for (const char *at = text_list, *end; at != NULL; at = *end != '\0' ? end + 1 : NULL) {
        end = strchrnul(at, ',');
        int code = add_server(servers, at, (size_t)(end - at), text, text_len);
        if (code != ERR_OK && code != ERR_UNREACHABLE)
            return code;
        found += code == ERR_OK;
    }
    servers->current = seed % servers->count;
    return found > 0 ? ERR_OK : ERR_UNREACHABLE;
}

struct server_entry *servers_current(struct servers *servers)
{
    return &servers->list[servers->current];
}

static struct server_entry *find_server(struct servers *servers, const char *address)
{
    for (size_t i = 0; i < servers->count; i++)
        if (strcmp(servers->list[i].address, address) == 0)
            return &servers->list[i];
    return NULL;
}

static void keep_server(struct servers *servers, const struct server_entry *server)
{
    if (servers->count < LIMIT_SERVERS && find_server(servers, server->address) == NULL)
        servers->list[servers->count++] = *server;
}

void servers_follow(struct servers *servers, const struct message_member *members, size_t count)
{
    struct servers next = {0};
    struct server_entry current = *servers_current(servers);
    bool matches = false;
    for (size_t i = 0; i < count; i++) {
        struct server_entry server = {0};
        if (members[i].address.len == 0 || members[i].address.len >= sizeof server.address)
            continue;
        memcpy(server.address, members[i].address.at, members[i].address.len);
        const struct server_entry *known = find_server(servers, server.address);
        matches |= known != NULL;
        keep_server(&next, known != NULL ? known : &server);
    }
    for (size_t i = 0; i < servers->count && !matches; i++)
        keep_server(&next, &servers->list[i]);
    current.gone = find_server(&next, current.address) == NULL;
    if (next.count == LIMIT_SERVERS && current.gone)
        next.count--;
    keep_server(&next, &current);
    next.current = (size_t)(find_server(&next, current.address) - next.list);
    *servers = next;
}

void servers_print(const struct servers *servers, char to[SERVERS_TEXT_BYTES])
{
    char *end = to;
    *end = '\0';
    for (size_t i = 0; i < servers->count; i++)
        if (!servers->list[i].gone)
            end = stpcpy(end == to ? end : stpcpy(end, ","), servers->list[i].address);
}

static void forget_gone(struct servers *servers)
{
    if (!servers_current(servers)->gone || servers->count == 1)
        return;
    memmove(servers_current(servers), servers_current(servers) + 1,
            (servers->count - servers->current - 1) * sizeof servers->list[0]);
    servers->count--;
    servers->current = (servers->current + servers->count - 1) % servers->count;
}

void servers_next(struct servers *servers, uint64_t now_ms)
{
    forget_gone(servers);
    size_t best = servers->current;
    for (size_t step = 1; step <= servers->count; step++) {
        size_t index = (servers->current + step) % servers->count;
        if (servers->list[index].not_before_ms <= now_ms) {
            servers->current = index;
            return;
        }
        if (servers->list[index].not_before_ms < servers->list[best].not_before_ms)
            best = index;
    }
    servers->current = best;
}
