/*
 * listen.c - the list of members has the address by which the others know this replica, but listening there does not
 * always work. Behind NAT or in a container, no interface has that address. Debian's installer maps the host's own name
 * to 127.0.1.1 in /etc/hosts, which no other host can reach. In both cases the replica listens at all addresses. A
 * replica stays on loopback if it has no key, or if all members are on loopback.
 *
 * The host's own name can put the ports for HTTP and for ZooKeeper clients on loopback too. Those ports need no key, so
 * they stay there, with a warning.
 */
#include "replica/pactd/listen.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/net/port.h"
#include "proto/os/report.h"
#include "replica/pactd/options_internal.h"

void listen_at(struct options *options, const char *host)
{
    const struct member *self = options->self;
    snprintf(options->listen, sizeof options->listen, "%s:%u", host, self->client_port);
    snprintf(options->peer_listen, sizeof options->peer_listen, "%s:%u", host, self->peer_port);
}

/* Returns whether `host` is neither a numeric address nor "localhost". */
static bool is_own_name(const char *host)
{
    return host[0] != '[' && host[strspn(host, "0123456789.")] != '\0' && strcasecmp(host, "localhost") != 0;
}

/* A member whose name does not resolve yet counts as remote, because at boot the name server may start later. */
static bool has_members_elsewhere(const struct options *options)
{
    for (size_t i = 0; i < options->member_count; i++)
        if (&options->members[i] != options->self && !address_is_loopback(options->peer_addresses[i]))
            return true;
    return false;
}

static void move_to_host(char address[HOST_PORT_BYTES], const char *host)
{
    char port[8];
    snprintf(port, sizeof port, "%s", strrchr(address, ':') + 1);
    snprintf(address, HOST_PORT_BYTES, "%s:%s", host, port);
}

static void listen_at_all(struct options *options)
{
    const char *all = address_is_here("[::]:0") ? "[::]" : "0.0.0.0"; /* [::] accepts IPv4 too. */
    listen_at(options, all);
    if (options->zookeeper_follows)
        move_to_host(options->zookeeper, all);
    if (options->zookeeper_tls_follows)
        move_to_host(options->zookeeper_tls, all);
}

void listen_choose(struct options *options, char *note, size_t note_len)
{
    const char *host = options->self->host;
    *note = '\0';
    if (options->listen_given) {
        snprintf(note, note_len, "listens at %s, its peers know it as %s", options->listen, host);
    } else if (!options->keys.present) {
        return;
    } else if (!address_is_here(options->listen)) {
        listen_at_all(options);
        snprintf(note, note_len, "listens at all addresses of this host: no interface has that of %s", host);
    } else if (address_is_loopback(options->listen) && is_own_name(host)) {
        const bool elsewhere = has_members_elsewhere(options);
        if (elsewhere)
            listen_at_all(options);
        snprintf(note, note_len, "%s: %s is a loopback address here",
                 elsewhere ? "listens at all addresses of this host"
                           : "only this host can reach it (--listen lets others)",
                 host);
    }
}

/* --- the other ports --- */

static void copy_host(const char *address, char host[HOST_PORT_BYTES])
{
    snprintf(host, HOST_PORT_BYTES, "%.*s", (int)(strrchr(address, ':') - address), address);
}

/* Any other name for a loopback address, such as ip6-localhost, was chosen to keep the port local. */
static bool is_own_name_on_loopback(const struct options *options, const char *address)
{
    char host[HOST_PORT_BYTES];
    if (*address == '\0')
        return false;
    copy_host(address, host);
    return is_own_name(host) && (strcasecmp(host, options->self->host) == 0 || identity_is_host_name(host)) &&
           address_is_loopback(address);
}

static void warn_if_local(const struct options *options, const char *option, const char *address)
{
    if (is_own_name_on_loopback(options, address))
        report(REPORT_WARN, "--%s %s: only this host can connect, because the name is a loopback address here", option,
               address);
}

void listen_warn_of_local_ports(const struct options *options)
{
    warn_if_local(options, "http", options->http);
    warn_if_local(options, "zookeeper", options->zookeeper);
    warn_if_local(options, "zookeeper-tls", options->zookeeper_tls);
}
