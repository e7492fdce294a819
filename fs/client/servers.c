#include "fs/client/servers.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "fs/client/ranked_lock.h"
#include "proto/base/errors.h"
#include "proto/net/address.h"
#include "proto/os/clock.h"

static int add_server(struct servers *servers, const char *at, size_t len, char *text, size_t text_len)
{
    if (servers->count == LIMIT_SERVERS)
        return error_say(ERR_INVALID, text, text_len, "more than %u servers", LIMIT_SERVERS);
    struct server_entry *server = &servers->list[servers->count++];
    snprintf(server->address, sizeof server->address, "%.*s", (int)(len < INT32_MAX ? len : INT32_MAX), at);
    if (len >= sizeof server->address || !address_is_well_formed(server->address))
        return error_say(ERR_INVALID, text, text_len, "not an address (HOST:PORT): '%s'", server->address);
    return ERR_OK;
}

int servers_read(struct servers *servers, const char *text_list, uint32_t seed, char *text, size_t text_len)
{
    memset(servers, 0, sizeof *servers);
    *text = '\0';
    for (const char *at = text_list, *end; at != NULL; at = *end != '\0' ? end + 1 : NULL) {
        end = strchrnul(at, ',');
        const int code = add_server(servers, at, (size_t)(end - at), text, text_len);
        if (code != ERR_OK)
            return code;
    }
    servers->current = seed % servers->count;
    return ERR_OK;
}

void servers_expect(const struct servers *servers)
{
    struct addresses found;
    for (size_t i = 0; i < servers->count; i++)
        address_resolve_until(servers->list[i].address, ADDRESS_NO_WAIT, &found);
}

int servers_resolve(const struct servers *servers, uint64_t until_ms, char *text, size_t text_len)
{
    struct addresses found;
    bool any = false;
    for (const struct server_entry *server = servers->list; server < servers->list + servers->count; server++) {
        const int code = address_resolve_until(server->address, until_ms, &found);
        any |= code == ERR_OK;
        if (code != ERR_OK)
            snprintf(text, text_len, "%s: '%s'",
                     code == ERR_BUSY ? "the name server has not answered yet" : "no such host", server->address);
    }
    return any ? ERR_OK : ERR_UNREACHABLE;
}

int servers_parse(struct servers *servers, const char *text_list, uint32_t seed, char *text, size_t text_len)
{
    const int code = servers_read(servers, text_list, seed, text, text_len);
    return code == ERR_OK ? servers_resolve(servers, ADDRESS_NO_LIMIT, text, text_len) : code;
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

static void keep_address(struct servers *servers, struct bytes address)
{
    struct server_entry server = {0};
    if (address.len == 0 || address.len >= sizeof server.address)
        return;
    memcpy(server.address, address.at, address.len);
    keep_server(servers, &server);
}

void servers_split(struct servers *servers, const char *text_list)
{
    *servers = (struct servers){0};
    for (size_t len; *text_list != '\0'; text_list += len + (text_list[len] == ',')) {
        len = strcspn(text_list, ",");
        keep_address(servers, (struct bytes){text_list, len});
    }
}

void servers_of_members(struct servers *servers, const struct message_member *members, size_t count)
{
    *servers = (struct servers){0};
    for (size_t i = 0; i < count; i++)
        keep_address(servers, members[i].address);
}

/* Makes a server the current one. If it is new and the list is full, it takes the last place. */
static void make_current(struct servers *servers, struct server_entry server)
{
    server.gone = find_server(servers, server.address) == NULL;
    if (servers->count == LIMIT_SERVERS && server.gone)
        servers->count--;
    keep_server(servers, &server);
    servers->current = (size_t)(find_server(servers, server.address) - servers->list);
}

void servers_visit(struct servers *servers, const char *address)
{
    struct server_entry server = {0};
    snprintf(server.address, sizeof server.address, "%s", address);
    make_current(servers, server);
}

/* If not all members fit into a list, those that the client has already come first. They may be the near ones. */
static void choose_members(const struct servers *known, const struct message_member *members, size_t count,
                           struct servers *to)
{
    *to = (struct servers){0};
    for (size_t k = 0; k < known->count && count > LIMIT_SERVERS; k++)
        for (size_t i = 0; i < count; i++)
            if (bytes_are(members[i].address, known->list[k].address))
                keep_address(to, members[i].address);
    for (size_t i = 0; i < count; i++)
        keep_address(to, members[i].address);
}

void servers_follow(struct servers *servers, const struct message_member *members, size_t count)
{
    struct servers next;
    bool matches = false;
    choose_members(servers, members, count, &next);
    for (size_t i = 0; i < next.count; i++) {
        const struct server_entry *known = find_server(servers, next.list[i].address);
        matches |= known != NULL && !known->gone;
        if (known != NULL)
            next.list[i].not_before_ms = known->not_before_ms;
    }
    for (size_t i = 0; i < servers->count && !matches; i++)
        keep_server(&next, &servers->list[i]);
    make_current(&next, *servers_current(servers));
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

/* Begins a connection to each address of a server, and returns how many descriptors it has added to `fds`. */
static size_t begin_connections(const struct server_entry *server, struct pollfd *fds)
{
    struct addresses found;
    size_t count = 0;
    if (address_resolve_until(server->address, ADDRESS_NO_WAIT, &found) != ERR_OK)
        return 0;
    for (const struct address *at = found.list; at < found.list + found.count; at++) {
        const int fd = socket(at->at.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd >= 0 && (connect(fd, (const struct sockaddr *)&at->at, at->len) == 0 || errno == EINPROGRESS))
            fds[count++] = (struct pollfd){.fd = fd, .events = POLLOUT};
        else if (fd >= 0)
            close(fd);
    }
    return count;
}

bool servers_any_listens(const struct servers *servers, uint32_t timeout_ms)
{
    struct pollfd fds[LIMIT_SERVERS * RESOLVER_PLACES];
    size_t count = 0;
    bool listens = false;
    for (size_t i = 0; i < servers->count; i++)
        count += begin_connections(&servers->list[i], fds + count);
    const uint64_t until_ms = clock_ms() + timeout_ms;
    for (uint64_t now_ms = until_ms - timeout_ms; count > 0 && !listens && now_ms < until_ms; now_ms = clock_ms()) {
        rank_assert_none();
        poll(fds, count, (int)(until_ms - now_ms));
        for (size_t i = count; i-- > 0;) {
            if (fds[i].revents == 0)
                continue;
            listens |= (fds[i].revents & POLLERR) == 0;
            close(fds[i].fd);
            fds[i] = fds[--count];
        }
    }
    while (count > 0)
        close(fds[--count].fd);
    return listens;
}
