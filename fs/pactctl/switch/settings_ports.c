#include "fs/pactctl/switch/settings_ports.h"

#include <sys/socket.h>
#include <unistd.h>

#include "fs/pactctl/switch/proposals.h"
#include "proto/net/port.h"

#define ANY_IPV4 "0.0.0.0"
#define ANY_IP   "[::]"

static bool has_ipv6(void)
{
    const int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0)
        close(fd);
    return fd >= 0;
}

/* To Java, 0.0.0.0 means all addresses of IPv6 too. */
static const char *listening_host(const struct zoo_cfg *cfg, const struct zoo_address *address)
{
    if (*address->host != '\0' && strcmp(address->host, ANY_IPV4) != 0)
        return address->host;
    return has_ipv6() && !zoo_cfg_is_on(cfg, "-Djava.net.preferIPv4Stack") ? ANY_IP : ANY_IPV4;
}

/* Returns whether more hosts can reach `own`, which is a value of pactd.conf, than ZooKeeper's address. */
static bool is_wider(const struct replica_config *replica, const char *own, const char *zookeepers)
{
    char address[PATH_MAX];
    if (!address_complete(own, *replica->listen != '\0' ? replica->listen : replica->place.host, address,
                          sizeof address))
        return false;
    if (address_is_loopback(zookeepers))
        return !address_is_loopback(address);
    *strrchr(address, ':') = '\0';
    return zoo_address_is_any_host(address);
}

/* The line may be left from an earlier check, after which the operator has narrowed the address in a copy of zoo.cfg.
 */
static void compare_port(struct switch_run *run, const char *name, const struct zoo_address *address, const char *value)
{
    char own[PATH_MAX];
    if (!switch_read_own_setting(run, name, own) || strcmp(own, value) == 0)
        return;
    const char *colon = strrchr(own, ':');
    if (strtoul(colon != NULL ? colon + 1 : own, NULL, 10) != address->port)
        report_lack(run, DOUBT, name, value);
    else if (!zoo_address_is_any_host(address->host) && is_wider(&run->host->replica, own, value))
        findings_add_named(&run->findings, kind_of_lack(run, DOUBT), name,
                           "pactd.conf has %s = %s, but ZooKeeper is open only at %s", name, own, value);
    else if (!bytes_begin_with(bytes_of_text(own), ANY_IP))
        findings_add(&run->findings, WARNING,
                     "pactd.conf has %s = %s, but clients may use other addresses: ZooKeeper has %s", name, own, value);
}

void propose_port(struct switch_run *run, const char *name, const struct zoo_address *address)
{
    char value[VALUE_BYTES], own[PATH_MAX];
    if (address->port == 0) {
        if (switch_read_own_setting(run, name, own))
            findings_add(&run->findings, WARNING, "pactd.conf has %s = %s, but ZooKeeper has no such port", name, own);
        return;
    }
    snprintf(value, sizeof value, "%s:%u", listening_host(&run->cfg, address), address->port);
    propose_setting(run, DOUBT, name, value);
    compare_port(run, name, address, value);
    if (run->cfg.has_own_network)
        findings_add(&run->findings, WARNING,
                     "ZooKeeper runs in a container, whose addresses are not the host's: %s = %s must be the published "
                     "address and port; if it is not, correct %s",
                     name, value, run->cfg.path);
}
