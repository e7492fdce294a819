#include "proto/net/address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/un.h>
#include <unistd.h>

static const char inproc_prefix[] = "inproc:";

static bool is_v6(const struct address *address)
{
    return address->at.ss_family == AF_INET6;
}

static void set_port(struct address *address, uint16_t port)
{
    if (is_v6(address))
        ((struct sockaddr_in6 *)(void *)&address->at)->sin6_port = htons(port);
    else
        ((struct sockaddr_in *)(void *)&address->at)->sin_port = htons(port);
}

static int write_url(struct address *address)
{
    char host[INET6_ADDRSTRLEN], port[8];
    if (getnameinfo((const struct sockaddr *)&address->at, address->len, host, sizeof host, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0)
        return ERR_INVALID;
    const char *form = is_v6(address) ? "tcp://[%s]:%s" : "tcp://%s:%s";
    const int len = snprintf(address->url, sizeof address->url, form, host, port);
    return len < (int)sizeof address->url ? ERR_OK : ERR_INVALID;
}

/* "HOST:PORT" or "[V6]:PORT" into its parts. */
static bool split_host_port(const char *address, char *host, size_t host_len, char *port, size_t port_len)
{
    const bool bracket = address[0] == '[';
    const char *start = address + bracket;
    const char *end = bracket ? strchr(start, ']') : strrchr(start, ':');
    if (end == NULL || end == start || (size_t)(end - start) >= host_len)
        return false;
    const char *digits = end + 1 + bracket;
    if (bracket && end[1] != ':')
        return false;
    const size_t count = strspn(digits, "0123456789");
    if (count == 0 || count > 5 || digits[count] != '\0' || atoi(digits) > 65535 || count >= port_len)
        return false;
    if (!bracket && memchr(start, ':', (size_t)(end - start)) != NULL)
        return false; /* IPv6 without brackets: where would the port begin? */
    memcpy(host, start, (size_t)(end - start));
    host[end - start] = '\0';
    memcpy(port, digits, count + 1);
    return true;
}

bool address_complete(const char *spec, const char *host, char *to, size_t to_len)
{
    char its_host[RESOLVER_HOST_BYTES], port[8];
    const bool alone = strspn(spec, "0123456789") == strlen(spec);
    const int len = snprintf(to, to_len, "%s%s%s", alone ? host : "", alone ? ":" : "", spec);
    return len < (int)to_len && split_host_port(to, its_host, sizeof its_host, port, sizeof port);
}

/* Of this process, also where others of another namespace have its number. */
static uint64_t process_token(void)
{
    static _Atomic uint64_t token;
    uint64_t none = 0, fresh = 0;
    if (atomic_load(&token) == 0 && getrandom(&fresh, sizeof fresh, 0) == (ssize_t)sizeof fresh)
        atomic_compare_exchange_strong(&token, &none, fresh);
    return atomic_load(&token);
}

/* Processes share the names of such sockets, so the name says whose it is. */
static int resolve_inproc(const char *name, struct address *to)
{
    struct sockaddr_un *at = (struct sockaddr_un *)(void *)&to->at;
    const size_t room = sizeof at->sun_path - 1;
    to->inproc = true;
    at->sun_family = AF_UNIX;
    const int path = snprintf(at->sun_path + 1, room, "pactfs/%d/%" PRIx64 "/%s", (int)getpid(), process_token(), name);
    to->len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)path);
    const int len = snprintf(to->url, sizeof to->url, "inproc://%s", name);
    return name[0] != '\0' && len < (int)sizeof to->url && path < (int)room ? ERR_OK : ERR_INVALID;
}

/* Returns the error for the resolver's answer, or fills in the addresses. */
static int take_places(enum resolver_answer answer, const struct places *places, const char *port, struct addresses *to)
{
    int err = answer == RESOLVER_FOUND ? ERR_OK : answer == RESOLVER_PENDING ? ERR_BUSY : ERR_UNREACHABLE;
    for (; to->count < places->count && err == ERR_OK; to->count++) {
        struct address *one = &to->list[to->count];
        one->at = places->list[to->count].at;
        one->len = places->list[to->count].len;
        set_port(one, (uint16_t)atoi(port));
        err = write_url(one);
    }
    return err;
}

static bool is_inproc(const char *address)
{
    return strncmp(address, inproc_prefix, sizeof inproc_prefix - 1) == 0;
}

int address_resolve_until(const char *address, uint64_t until_ms, struct addresses *to)
{
    char host[RESOLVER_HOST_BYTES], port[8];
    struct places places;
    *to = (struct addresses){0};
    if (is_inproc(address)) {
        to->count = 1;
        return resolve_inproc(address + sizeof inproc_prefix - 1, &to->list[0]);
    }
    if (!split_host_port(address, host, sizeof host, port, sizeof port))
        return ERR_INVALID;
    const enum resolver_answer answer =
        until_ms == ADDRESS_NO_LIMIT ? resolver_await(host, &places) : resolver_find(host, until_ms, &places);
    return take_places(answer, &places, port, to);
}

int address_resolve_all(const char *address, struct addresses *to)
{
    return address_resolve_until(address, ADDRESS_NO_LIMIT, to);
}

bool address_is_well_formed(const char *address)
{
    char host[RESOLVER_HOST_BYTES], port[8];
    if (is_inproc(address))
        return resolve_inproc(address + sizeof inproc_prefix - 1, &(struct address){0}) == ERR_OK;
    return split_host_port(address, host, sizeof host, port, sizeof port);
}

int address_resolve(const char *address, struct address *to)
{
    struct addresses all;
    const int err = address_resolve_all(address, &all);
    *to = all.list[0];
    return err;
}

static bool kernel_has_ipv6(void)
{
    const int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno != EAFNOSUPPORT;
    close(fd);
    return true;
}

/* [::] stands for all addresses of both families. On a kernel without IPv6, those are the addresses of IPv4. */
static void fall_back_to_ipv4(struct address *address)
{
    const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)(const void *)&address->at;
    if (!is_v6(address) || !IN6_IS_ADDR_UNSPECIFIED(&v6->sin6_addr) || kernel_has_ipv6())
        return;
    const struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = v6->sin6_port};
    *address = (struct address){.len = sizeof any};
    memcpy(&address->at, &any, sizeof any);
    (void)write_url(address); /* A numeric address always fits. */
}

int address_find(const char *address, struct addresses *to, char *text, size_t text_len)
{
    const int err = address_resolve_all(address, to);
    if (err != ERR_OK)
        address_explain(address, err, text, text_len);
    else
        fall_back_to_ipv4(&to->list[0]);
    return err;
}

void address_explain(const char *address, int err, char *text, size_t text_len)
{
    snprintf(text, text_len, "%s: %s", address, err == ERR_INVALID ? "not HOST:PORT" : "no such host");
}

void address_put_last(const char *address, const struct address *at)
{
    char host[RESOLVER_HOST_BYTES], port[8];
    if (!at->inproc && split_host_port(address, host, sizeof host, port, sizeof port))
        resolver_put_last(host, &at->at);
}

uint16_t address_port(const struct address *address)
{
    if (address->inproc)
        return 0;
    if (is_v6(address))
        return ntohs(((const struct sockaddr_in6 *)(const void *)&address->at)->sin6_port);
    return ntohs(((const struct sockaddr_in *)(const void *)&address->at)->sin_port);
}

int address_hold_port(struct address *address, int *hold)
{
    const int reuse = 1;
    const int fd = socket(address->at.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return ERR_IO;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse) == 0 &&
        bind(fd, (struct sockaddr *)&address->at, address->len) == 0 &&
        getsockname(fd, (struct sockaddr *)&address->at, &address->len) == 0 && write_url(address) == ERR_OK) {
        *hold = fd;
        return ERR_OK;
    }
    close(fd);
    return ERR_IO;
}

int address_listen(const char *name, int (*listen_at)(void *arg, struct address *at, char *text, size_t text_len),
                   void *arg, uint16_t *number, char *text, size_t text_len)
{
    struct addresses all;
    int err = address_find(name, &all, text, text_len);
    if (err != ERR_OK)
        return err;
    struct address *first = &all.list[0];
    if (!first->inproc && address_port(first) == 0)
        all.count = 1; /* one port that is free at all of them would be another matter */
    err = listen_at(arg, first, text, text_len);
    for (size_t i = 1; i < all.count && err == ERR_OK; i++)
        if (address_is_bindable(&all.list[i]))
            err = listen_at(arg, &all.list[i], text, text_len);
    if (err == ERR_OK && *number == 0)
        *number = address_port(first);
    return err;
}

static bool is_loopback(const struct address *address)
{
    if (address->inproc)
        return true;
    if (is_v6(address))
        return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)(const void *)&address->at)->sin6_addr);
    const struct sockaddr_in *v4 = (const struct sockaddr_in *)(const void *)&address->at;
    return ntohl(v4->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
}

bool address_is_bindable(const struct address *address)
{
    struct address at = *address;
    if (at.inproc)
        return true;
    set_port(&at, 0);
    const int fd = socket(at.at.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    /* Without this option, the answer would be wrong while no port is free. */
    setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &(int){1}, sizeof(int));
    const bool bound = bind(fd, (const struct sockaddr *)&at.at, at.len) == 0;
    close(fd);
    return bound;
}

static bool all_are(const char *address, bool (*such)(const struct address *))
{
    struct addresses all;
    if (address_resolve_all(address, &all) != ERR_OK)
        return false;
    for (size_t i = 0; i < all.count; i++)
        if (!such(&all.list[i]))
            return false;
    return true;
}

bool address_is_loopback(const char *address)
{
    return all_are(address, is_loopback);
}

bool address_is_here(const char *address)
{
    return all_are(address, address_is_bindable);
}
