#include "fs/pactctl/switch/settings.h"

#include <inttypes.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fs/pactctl/switch/servers.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/base/quantity.h"
#include "replica/zk/secrets/jaas.h"
#include "replica/zk/secrets/secret_file.h"

#define SOME_FILE "FILE"
#define ANY_IPV4  "0.0.0.0"
#define ANY_IP    "[::]"

enum { DEFAULT_TICK_MS = 3000, MIN_TIMEOUT_TICKS = 2, MAX_TIMEOUT_TICKS = 20, VALUE_BYTES = 512 };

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
    if (!switch_read_own_setting(run, name, own))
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
    if (!switch_read_own_setting(run, name, own))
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

static void translate_timeouts(struct switch_run *run)
{
    static const char *const names[] = {"minSessionTimeout", "maxSessionTimeout"};
    char value[VALUE_BYTES];
    const struct zoo_cfg *cfg = &run->cfg;
    if (zoo_cfg_is_unreadable(cfg, "tickTime") || zoo_cfg_is_unreadable(cfg, names[0]) ||
        zoo_cfg_is_unreadable(cfg, names[1]))
        return;
    const uint64_t tick_ms = zoo_cfg_number(cfg, "tickTime", DEFAULT_TICK_MS);
    uint64_t range_ms[] = {MIN_TIMEOUT_TICKS * tick_ms, MAX_TIMEOUT_TICKS * tick_ms};
    for (size_t i = 0; i < 2; i++) {
        const uint64_t given_ms = zoo_cfg_number(cfg, names[i], range_ms[i]);
        range_ms[i] = number_min(number_max(given_ms, LIMIT_SESSION_TIMEOUT_MIN_MS), LIMIT_CLIENT_TIMEOUT_MAX_MS);
        if (range_ms[i] != given_ms)
            findings_add(&run->findings, WARNING, "%s=%" PRIu64 ": the nearest timeout of pactd is %" PRIu64, names[i],
                         given_ms, range_ms[i]);
    }
    snprintf(value, sizeof value, "%" PRIu64 "-%" PRIu64, number_min(range_ms[0], range_ms[1]), range_ms[1]);
    propose_setting(run, WARNING, "zookeeper-timeouts", value);
}

static void translate_max_buffer(struct switch_run *run)
{
    static const char name[] = "zookeeper-max-write";
    char value[VALUE_BYTES], own[PATH_MAX];
    uint64_t own_bytes;
    if (zoo_cfg_is_unreadable(&run->cfg, "-Djute.maxbuffer"))
        return;
    const uint64_t given = zoo_cfg_max_buffer(&run->cfg),
                   bytes = number_min(number_max(given, KIB), LIMIT_CLIENT_WRITE_BYTES);
    snprintf(value, sizeof value, "%" PRIu64, bytes);
    propose_setting(run, WARNING, name, value);
    if (given > bytes)
        findings_add(&run->findings, WARNING, "jute.maxbuffer=%" PRIu64 ": pactd takes writes of at most %s bytes",
                     given, value);
    /* The manual's 1023K is a little less than ZooKeeper's default. */
    if (switch_read_own_setting(run, name, own) && size_parse(own, strlen(own), &own_bytes) == ERR_OK &&
        own_bytes + KIB < bytes)
        findings_add(&run->findings, WARNING, "pactd.conf has %s = %s, but ZooKeeper takes writes of %s bytes", name,
                     own, value);
}

static void translate_words(struct switch_run *run)
{
    static const char name[] = "4lw.commands.whitelist";
    static const char unanswered[] = "crst,dirs,dump,gtmk,hash,srst,stmk,wchc,wchp";
    char *list = mem_text(zoo_cfg_text(&run->cfg, name, ""));
    propose_setting(run, WARNING, "zookeeper-words", zoo_cfg_text(&run->cfg, name, NULL));
    for (char *rest, *word = strtok_r(list, ", ", &rest); word != NULL; word = strtok_r(NULL, ", ", &rest))
        if (strlen(word) == strlen("dump") && strstr(unanswered, word) != NULL)
            findings_add(&run->findings, WARNING, "%s: pactd does not answer %s", name, word);
    free(list);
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

static bool requires_certificate(const struct zoo_cfg *cfg)
{
    const char *client_auth = zoo_cfg_text(cfg, "ssl.clientAuth", "need");
    return cfg->secure_client.port != 0 && strcasecmp(client_auth, "need") == 0;
}

static void translate_tls(struct switch_run *run)
{
    const char *client_auth = zoo_cfg_text(&run->cfg, "ssl.clientAuth", "need"),
               *key_store = pem_file_of(run, "keyStore");
    propose_port(run, "zookeeper-tls", &run->cfg.secure_client);
    propose_setting(run, DOUBT, "zookeeper-cert", key_store);
    propose_setting(run, DOUBT, "zookeeper-cert-key", key_store);
    if (requires_certificate(&run->cfg))
        propose_setting(run, DOUBT, "zookeeper-ca", pem_file_of(run, "trustStore"));
    if (strcasecmp(client_auth, "want") == 0)
        findings_add(&run->findings, WARNING, "ssl.clientAuth=want: pactd asks all clients for a certificate, or none");
    if (zoo_cfg_is_on(&run->cfg, "ssl.crl"))
        propose_setting(run, DOUBT, "zookeeper-crl", SOME_FILE);
}

static bool has_sasl_provider(const struct zoo_cfg *cfg)
{
    for (void *at = json_object_iter(cfg->values); at != NULL; at = json_object_iter_next(cfg->values, at))
        if (bytes_begin_with(bytes_of_text(json_object_iter_key(at)), "authProvider.") &&
            strstr(zoo_cfg_text(cfg, json_object_iter_key(at), ""), "SASL") != NULL)
            return true;
    return false;
}

static bool requires_sasl(const struct zoo_cfg *cfg)
{
    return zoo_cfg_is_on(cfg, "sessionRequireClientSASLAuth") ||
           (zoo_cfg_is_on(cfg, "enforce.auth.enabled") &&
            strcmp(zoo_cfg_text(cfg, "enforce.auth.schemes", ""), "sasl") == 0);
}

/* What the JAAS file has for the server. */
enum jaas_content { JAAS_NOTHING, JAAS_UNREADABLE, JAAS_UNUSABLE, JAAS_KEYTAB, JAAS_PASSWORDS };

static enum jaas_content read_jaas_content(struct switch_run *run)
{
    char why[VALUE_BYTES];
    struct jaas jaas;
    const char *path = zoo_cfg_text(&run->cfg, JAAS_PROPERTY, NULL), *wrong;
    if (path == NULL)
        return JAAS_NOTHING;
    char *text = secret_file_read(path, false, &wrong);
    if (text == NULL) {
        findings_add(&run->findings, WARNING, "the JAAS file cannot be read: %s: %s", path, wrong);
        return JAAS_UNREADABLE;
    }
    enum jaas_content content = JAAS_UNUSABLE;
    if (jaas_parse(text, &jaas, why, sizeof why))
        content = jaas.count > 0 ? JAAS_PASSWORDS : JAAS_KEYTAB;
    else if (jaas.lacks_section)
        content = JAAS_NOTHING;
    else
        findings_add(&run->findings, WARNING, "pactd needs a changed copy of the JAAS file %s: %s", path, why);
    jaas_free(&jaas);
    secret_file_free(text);
    return content;
}

/* ZooKeeper compares these two values with their case. */
static bool removes_from_principal(const struct zoo_cfg *cfg, const char *name)
{
    return strcmp(zoo_cfg_text(cfg, name, ""), "true") == 0;
}

/* A keytab can replace a JAAS file only if that has no passwords. */
static void translate_sasl(struct switch_run *run, enum jaas_content content)
{
    static const char *const removals[2][2] = {{NULL, "realm"}, {"host", "host,realm"}};
    char own[PATH_MAX];
    const struct zoo_cfg *cfg = &run->cfg;
    const bool is_usable = content != JAAS_NOTHING && content != JAAS_UNUSABLE;
    if (content == JAAS_PASSWORDS || !switch_read_own_setting(run, "zookeeper-keytab", own))
        propose_setting(run, DOUBT, "zookeeper-sasl", is_usable ? zoo_cfg_text(cfg, JAAS_PROPERTY, NULL) : SOME_FILE);
    propose_setting(run, DOUBT, "zookeeper-sasl-remove",
                    removals[removes_from_principal(cfg, "kerberos.removeHostFromPrincipal")]
                            [removes_from_principal(cfg, "kerberos.removeRealmFromPrincipal")]);
    propose_setting(run, WARNING, "zookeeper-sasl-super", zoo_cfg_text(cfg, "superUser", NULL));
    propose_setting(run, DOUBT, "zookeeper-require-auth", requires_sasl(cfg) ? "yes" : NULL);
}

/* ZooKeeper authenticates clients whenever its JAAS file has a section for the server. Without a running server, other
 * settings may be the only sign of such a file. */
static bool uses_sasl(const struct zoo_cfg *cfg, enum jaas_content content)
{
    return content != JAAS_NOTHING || zoo_cfg_is_unreadable(cfg, JAAS_PROPERTY) || has_sasl_provider(cfg) ||
           requires_sasl(cfg);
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
    translate_timeouts(run);
    translate_max_buffer(run);
    translate_words(run);
    propose_setting(run, WARNING, "zookeeper-ensemble", zoo_cfg_text(cfg, "ensembleAuthName", NULL));
    if (cfg->secure_client.port != 0)
        translate_tls(run);
    const enum jaas_content content = read_jaas_content(run);
    if (uses_sasl(cfg, content))
        translate_sasl(run, content);
    if (zoo_cfg_text(cfg, "DigestAuthenticationProvider.superDigest", NULL) != NULL)
        propose_setting(run, WARNING, "zookeeper-super", SOME_FILE);
    if (cfg->has_unsaved_quotas)
        findings_add_named(&run->findings, DOUBT, "enforceQuota",
                           "add enforceQuota=%s to %s, because the conversion cannot ask the running server",
                           zoo_cfg_is_on(cfg, "enforceQuota") ? "false" : "true", cfg->path);
}

void settings_check_mounts(struct switch_run *run, uint32_t root_mode)
{
    const struct zoo_cfg *cfg = &run->cfg;
    const bool admits_everybody = !requires_sasl(cfg) && !zoo_cfg_is_on(cfg, "enforce.auth.enabled") &&
                                  (cfg->client.port != 0 || !requires_certificate(cfg));
    if (!admits_everybody && (root_mode & S_IXOTH) != 0)
        findings_add(&run->findings, WARNING,
                     "ZooKeeper serves only authenticated clients, but mounts will show each znode with an open ACL to "
                     "all local users; run chmod o= " MOUNT_POINT " before the switch to prevent that");
}

void settings_add_for_acls(struct switch_run *run)
{
    if (run->needed_features & ZOOKEEPER_SASL)
        translate_sasl(run, JAAS_NOTHING);
    if ((run->needed_features & ZOOKEEPER_X509) && run->cfg.secure_client.port != 0)
        propose_setting(run, DOUBT, "zookeeper-ca", SOME_FILE);
}
