#include "fs/pactctl/setup/place.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <strings.h>
#include <unistd.h>

#include "fs/client/servers.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/net/address.h"

enum { DEFAULT_PEER_PORT = 7281, DEFAULT_CLIENT_PORT = 7181 };

static struct place_text host_and_port(const char *host, uint16_t port)
{
    struct place_text address;
    const bool needs_brackets = *host != '[' && strchr(host, ':') != NULL;
    snprintf(address.text, sizeof address.text, needs_brackets ? "[%s]:%u" : "%s:%u", host, port);
    return address;
}

struct place_text place_text(const struct member_place *place)
{
    struct place_text text;
    snprintf(text.text, sizeof text.text, "%s:%u:%u", place->host, place->peer_port, place->client_port);
    return text;
}

struct place_text place_client_address(const struct member_place *place)
{
    return host_and_port(place->host, place->client_port);
}

/* The host goes into pactd.conf and the list of servers, so it may have only the characters of names and addresses. */
static bool is_usable(const struct member_place *place)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:[]";
    return member_host_is_sane(place->host) && place->host[strspn(place->host, allowed)] == '\0' &&
           strlen(place_client_address(place).text) < SERVER_ADDRESS_BYTES && place->peer_port != 0 &&
           place->client_port != 0 && place->peer_port != place->client_port;
}

int place_parse(const char *text, struct member_place *place)
{
    *place = (struct member_place){.peer_port = DEFAULT_PEER_PORT, .client_port = DEFAULT_CLIENT_PORT};
    return place_update(text, place);
}

int place_update(const char *text, struct member_place *place)
{
    const struct member_place before = *place;
    struct in6_addr ipv6;
    const bool is_bare_ipv6 = inet_pton(AF_INET6, text, &ipv6) == 1;
    char *copy = mem_text(text);
    if (is_bare_ipv6 || !member_place_read(copy, place)) {
        *place = before;
        snprintf(place->host, sizeof place->host, is_bare_ipv6 ? "[%s]" : "%s", text);
    }
    free(copy);
    if (is_usable(place))
        return EXIT_DONE;
    return usage("%s: an address is HOST, or HOST:PEERPORT:CLIENTPORT with two different ports", text);
}

int place_towards(const char *server, struct member_place *place)
{
    struct address remote;
    struct sockaddr_storage local;
    socklen_t len = sizeof local;
    char host[NI_MAXHOST];
    /* Connecting a datagram socket only looks up the route. Nothing is sent. */
    const int fd = address_resolve(server, &remote) == ERR_OK ? socket(remote.at.ss_family, SOCK_DGRAM, 0) : -1;
    const bool is_found = fd >= 0 && connect(fd, (const struct sockaddr *)&remote.at, remote.len) == 0 &&
                          getsockname(fd, (struct sockaddr *)&local, &len) == 0 &&
                          getnameinfo((struct sockaddr *)&local, len, host, sizeof host, NULL, 0, NI_NUMERICHOST) == 0;
    if (fd >= 0)
        close(fd);
    return is_found ? place_parse(host, place) : fail("cannot find this host's address; give it with --address");
}

bool place_is_aliased_to_loopback(const struct member_place *place)
{
    const char *host = place->host;
    const bool is_name = *host != '[' && host[strspn(host, "0123456789.")] != '\0';
    return is_name && strcasecmp(host, "localhost") != 0 && address_is_loopback(place_client_address(place).text);
}

int place_check_reachable(const struct member_place *place, const char *other)
{
    if (address_is_loopback(place_client_address(place).text) && !place_is_aliased_to_loopback(place) &&
        !address_is_here(other))
        return fail("%s: the other members cannot reach a loopback address", place->host);
    return EXIT_DONE;
}

/* Binds the port for a moment, with SO_REUSEADDR as the replica will. Returns 0 or an errno. */
static int try_port(const struct address *address)
{
    const int on = 1, fd = socket(address->at.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    const int error = bind(fd, (const struct sockaddr *)&address->at, address->len) == 0 ? 0 : errno;
    close(fd);
    return error;
}

static int check_port(const char *host, uint16_t port)
{
    struct addresses addresses;
    bool is_here = false;
    if (address_resolve_all(host_and_port(host, port).text, &addresses) != ERR_OK)
        return fail("%s: no such host", host);
    for (size_t i = 0; i < addresses.count; i++) {
        if (!address_is_bindable(&addresses.list[i]))
            continue;
        const int error = try_port(&addresses.list[i]);
        if (error == EADDRINUSE)
            return fail("port %u of %s is already in use; stop its program, or choose ports with "
                        "HOST:PEERPORT:CLIENTPORT",
                        port, host);
        if (error != 0)
            return fail("cannot listen on port %u of %s: %s", port, host, strerror(error));
        is_here = true;
    }
    return is_here ? EXIT_DONE
                   : fail("%s is not an address of this host; behind NAT, first set listen in pactd.conf", host);
}

/* Returns whether the address means "all addresses" or a group of hosts, so that no other host could connect to it. */
static bool names_no_host(const struct address *address)
{
    struct sockaddr_in ipv4;
    struct sockaddr_in6 ipv6;
    memcpy(&ipv4, &address->at, sizeof ipv4);
    memcpy(&ipv6, &address->at, sizeof ipv6);
    if (address->at.ss_family == AF_INET6)
        return IN6_IS_ADDR_UNSPECIFIED(&ipv6.sin6_addr) || IN6_IS_ADDR_MULTICAST(&ipv6.sin6_addr);
    const uint32_t number = ntohl(ipv4.sin_addr.s_addr);
    return address->inproc || number == INADDR_ANY || number == INADDR_BROADCAST || IN_MULTICAST(number);
}

int place_check(const struct member_place *place, const char *listen)
{
    struct address address;
    if (address_resolve(place_client_address(place).text, &address) != ERR_OK)
        return fail("%s: no such host", place->host);
    if (names_no_host(&address))
        return usage("%s: give the address at which other hosts reach this one", place->host);
    const char *host = *listen != '\0' ? listen : place_is_aliased_to_loopback(place) ? "0.0.0.0" : place->host;
    const int code = check_port(host, place->peer_port);
    return code == EXIT_DONE ? check_port(host, place->client_port) : code;
}
