#include "fs/pactctl/switch/settings.h"

#include <inttypes.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fs/pactctl/switch/servers.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/base/quantity.h"

#define SOME_FILE "FILE"
#define ANY_IPV4  "0.0.0.0"
#define ANY_IP    "[::]"

enum { DEFAULT_TICK_MS = 3000, MIN_TIMEOUT_TICKS = 2, MAX_TIMEOUT_TICKS = 20, VALUE_BYTES = 512 };

static bool read_own_setting(const struct switch_run *run, const char *name, char value[PATH_MAX])
{
    return run->host != NULL && read_setting(run->host->dir.path, "pactd.conf", name, value, PATH_MAX);
}

/* Without its unit, the replica may get further options on its command line. */
static enum finding kind_of_lack(const struct switch_run *run, enum finding kind)
{
    return servers_has_replica_unit(run) ? kind : WARNING;
}

static void report_lack(struct switch_run *run, enum finding kind, const char *name, const char *value)
{
    if (run->host != NULL)
        findings_add_named(&run->findings, kind_of_lack(run, kind), name, "pactd.conf lacks %s = %s", name, value);
}

/* The operator may choose other files and limits than the proposed ones, but no other flags or names of principals. */
static bool has_setting(const struct switch_run *run, const char *name, const char *value)
{
    char own[PATH_MAX];
    bool is_on = false;
    if (!read_own_setting(run, name, own))
        return false;
    if (strcmp(name, "zookeeper-sasl-remove") == 0)
        return !strstr(own, "host") == !strstr(value, "host") && !strstr(own, "realm") == !strstr(value, "realm");
    return strcmp(value, "yes") != 0 || (switch_parse(own, &is_on) == ERR_OK && is_on);
}

/* `kind` says how bad it is if pactd.conf lacks the setting. A value of NULL adds nothing. */
static void propose_setting(struct switch_run *run, enum finding kind, const char *name, const char *value)
{
    if (value == NULL || json_object_get(run->settings, name) != NULL)
        return;
    json_object_set_new(run->settings, name, json_text(value, strlen(value)));
    if (!has_setting(run, name, value))
        report_lack(run, kind, name, value);
}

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

static void propose_port(struct switch_run *run, const char *name, const struct zoo_address *address)
{
    char value[VALUE_BYTES], own[PATH_MAX];
    snprintf(value, sizeof value, "%s:%u", listening_host(&run->cfg, address), address->port);
    propose_setting(run, DOUBT, name, value);
    if (!read_own_setting(run, name, own))
        return;
    const char *colon = strrchr(own, ':');
    if (strtoul(colon != NULL ? colon + 1 : own, NULL, 10) != address->port)
        report_lack(run, DOUBT, name, value);
    else if (strcmp(own, value) != 0 && !bytes_begin_with(bytes_of_text(own), ANY_IP))
        findings_add(&run->findings, WARNING,
                     "pactd.conf has %s = %s, but clients may use other addresses: ZooKeeper has %s", name, own, value);
}

/* Each of these settings keeps the ports of an empty cluster closed. A replica that has given its data back cannot
 * start. */
static void propose_way_back(struct switch_run *run)
{
    static const char way_back[] = "zookeeper-way-back", name[] = "zookeeper-await-switch";
    propose_setting(run, WARNING, way_back, "yes");
    propose_setting(run, WARNING, name, "yes");
    if (run->host != NULL && !has_setting(run, name, "yes") && !has_setting(run, way_back, "yes") &&
        !switch_is_given_back(run))
        findings_add_named(&run->findings, kind_of_lack(run, DOUBT), name,
                           "without %s, pactd could serve an empty tree on ZooKeeper's port after an abort or a reboot",
                           name);
}

static void translate_limits(struct switch_run *run)
{
    char value[VALUE_BYTES];
    const struct zoo_cfg *cfg = &run->cfg;
    const uint64_t tick_ms = zoo_cfg_number(cfg, "tickTime", DEFAULT_TICK_MS);
    uint64_t range_ms[] = {zoo_cfg_number(cfg, "minSessionTimeout", MIN_TIMEOUT_TICKS * tick_ms),
                           zoo_cfg_number(cfg, "maxSessionTimeout", MAX_TIMEOUT_TICKS * tick_ms)};
    for (size_t i = 0; i < 2; i++)
        range_ms[i] = number_min(number_max(range_ms[i], LIMIT_SESSION_TIMEOUT_MIN_MS), LIMIT_CLIENT_TIMEOUT_MAX_MS);
    snprintf(value, sizeof value, "%" PRIu64 "-%" PRIu64, number_min(range_ms[0], range_ms[1]), range_ms[1]);
    propose_setting(run, WARNING, "zookeeper-timeouts", value);
    snprintf(value, sizeof value, "%" PRIu64,
             number_min(number_max(zoo_cfg_max_buffer(cfg), KIB), LIMIT_CLIENT_WRITE_BYTES));
    propose_setting(run, WARNING, "zookeeper-max-write", value);
    propose_setting(run, WARNING, "zookeeper-words", zoo_cfg_text(cfg, "4lw.commands.whitelist", NULL));
    propose_setting(run, WARNING, "zookeeper-ensemble", zoo_cfg_text(cfg, "ensembleAuthName", NULL));
}

/* Returns the path of ssl.STORE.location if pactd can read its format. */
static const char *pem_file_of(struct switch_run *run, const char *store)
{
    char *location = mem_format("ssl.%s.location", store), *type = mem_format("ssl.%s.type", store);
    const char *path = zoo_cfg_text(&run->cfg, location, NULL), *dot = path != NULL ? strrchr(path, '.') : NULL;
    const bool is_pem =
        path != NULL && strcasecmp(zoo_cfg_text(&run->cfg, type, dot != NULL ? dot + 1 : ""), "pem") == 0;
    if (path != NULL && !is_pem && run->is_trial)
        findings_add(&run->findings, WARNING, "pactd needs the content of %s in PEM format", path);
    free(location);
    free(type);
    return is_pem ? path : SOME_FILE;
}

static void translate_tls(struct switch_run *run)
{
    const char *client_auth = zoo_cfg_text(&run->cfg, "ssl.clientAuth", "need"),
               *key_store = pem_file_of(run, "keyStore");
    propose_port(run, "zookeeper-tls", &run->cfg.secure_client);
    propose_setting(run, DOUBT, "zookeeper-cert", key_store);
    propose_setting(run, DOUBT, "zookeeper-cert-key", key_store);
    if (strcasecmp(client_auth, "need") == 0)
        propose_setting(run, DOUBT, "zookeeper-ca", pem_file_of(run, "trustStore"));
    if (strcasecmp(client_auth, "want") == 0)
        findings_add(&run->findings, WARNING, "ssl.clientAuth=want: pactd asks all clients for a certificate, or none");
    if (zoo_cfg_is_on(&run->cfg, "ssl.crl"))
        propose_setting(run, WARNING, "zookeeper-crl", SOME_FILE);
}

static bool has_sasl_provider(const struct zoo_cfg *cfg)
{
    for (void *at = json_object_iter(cfg->values); at != NULL; at = json_object_iter_next(cfg->values, at))
        if (bytes_begin_with(bytes_of_text(json_object_iter_key(at)), "authProvider.") &&
            strstr(json_string_value(json_object_iter_value(at)), "SASL") != NULL)
            return true;
    return false;
}

static bool requires_sasl(const struct zoo_cfg *cfg)
{
    return zoo_cfg_is_on(cfg, "sessionRequireClientSASLAuth") ||
           (zoo_cfg_is_on(cfg, "enforce.auth.enabled") &&
            strcmp(zoo_cfg_text(cfg, "enforce.auth.schemes", ""), "sasl") == 0);
}

static void translate_sasl(struct switch_run *run)
{
    static const char *const removals[2][2] = {{NULL, "realm"}, {"host", "host,realm"}};
    char own[PATH_MAX];
    const struct zoo_cfg *cfg = &run->cfg;
    if (!read_own_setting(run, "zookeeper-keytab", own))
        propose_setting(run, DOUBT, "zookeeper-sasl",
                        zoo_cfg_text(cfg, "-Djava.security.auth.login.config", SOME_FILE));
    propose_setting(run, DOUBT, "zookeeper-sasl-remove",
                    removals[zoo_cfg_is_on(cfg, "kerberos.removeHostFromPrincipal")]
                            [zoo_cfg_is_on(cfg, "kerberos.removeRealmFromPrincipal")]);
    propose_setting(run, WARNING, "zookeeper-sasl-super", zoo_cfg_text(cfg, "superUser", NULL));
    propose_setting(run, DOUBT, "zookeeper-require-auth", requires_sasl(cfg) ? "yes" : NULL);
}

static void report_unsupported(struct switch_run *run)
{
    static const struct {
        const char *name, *harmless; /* The setting has no effect if it is missing or has this value. */
        enum finding kind;
        const char *effect;
    } table[] = {
        {"skipACL", "no", DOUBT, "pactd enforces all ACLs"},
        {"client.portUnification", "false", DOUBT, "pactd serves TLS only on a port of its own"},
        {"DigestAuthenticationProvider.digestAlg", "SHA1", DOUBT, "pactd hashes passwords with SHA1"},
        {"enforce.auth.schemes", "sasl", DOUBT, "pactd can require only SASL, or a certificate on its TLS port"},
        {"localSessionsEnabled", "false", WARNING, "local sessions end, as in an election"},
        {"reconfigEnabled", "false", WARNING, "pactctl member takes the place of reconfig"},
        {"maxClientCnxns", "0", WARNING, "pactd has no limit for each address"},
        {"maxCnxns", "0", WARNING, "pactd limits connections by its memory and its open files"},
        {"ssl.ocsp", "false", WARNING, "pactd checks only revocation lists"},
        {"X509AuthenticationProvider.superUser", "", WARNING, "no certificate makes a super user of pactd"},
    };
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        const char *value = zoo_cfg_text(&run->cfg, table[i].name, table[i].harmless);
        if (strcasecmp(value, table[i].harmless) != 0)
            findings_add_named(&run->findings, table[i].kind, table[i].name, "%s=%s: %s", table[i].name, value,
                               table[i].effect);
    }
}

void settings_translate(struct switch_run *run)
{
    const struct zoo_cfg *cfg = &run->cfg;
    run->settings = mem_check(json_object());
    if (cfg->client.port != 0) {
        propose_port(run, "zookeeper", &cfg->client);
        propose_setting(run, WARNING, "zookeeper-plain", "yes");
    }
    propose_way_back(run);
    translate_limits(run);
    if (cfg->secure_client.port != 0)
        translate_tls(run);
    if (has_sasl_provider(cfg) || requires_sasl(cfg))
        translate_sasl(run);
    if (zoo_cfg_text(cfg, "DigestAuthenticationProvider.superDigest", NULL) != NULL)
        propose_setting(run, WARNING, "zookeeper-super", SOME_FILE);
    if (cfg->has_unsaved_quotas)
        findings_add_named(&run->findings, DOUBT, "enforceQuota",
                           "add enforceQuota=true to %s, or the hard quotas are dropped", cfg->path);
    report_unsupported(run);
}

void settings_add_for_acls(struct switch_run *run)
{
    if (run->needed_features & ZOOKEEPER_SASL)
        translate_sasl(run);
    if ((run->needed_features & ZOOKEEPER_X509) && run->cfg.secure_client.port != 0)
        propose_setting(run, DOUBT, "zookeeper-ca", SOME_FILE);
}
