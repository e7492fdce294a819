#include "fs/pactctl/switch/settings_sasl.h"

#include "fs/pactctl/switch/proposals.h"
#include "fs/pactctl/switch/zoo_settings.h"
#include "replica/zk/secrets/jaas.h"
#include "replica/zk/secrets/secret_file.h"

static bool has_sasl_provider(const struct zoo_cfg *cfg)
{
    for (void *at = json_object_iter(cfg->values); at != NULL; at = json_object_iter_next(cfg->values, at))
        if (bytes_begin_with(bytes_of_text(json_object_iter_key(at)), "authProvider.") &&
            strstr(zoo_cfg_text(cfg, json_object_iter_key(at), ""), "SASL") != NULL)
            return true;
    return false;
}

bool sasl_is_required(const struct zoo_cfg *cfg)
{
    return zoo_cfg_is_on(cfg, "sessionRequireClientSASLAuth") ||
           (zoo_cfg_is_on(cfg, "enforce.auth.enabled") &&
            strcmp(zoo_cfg_text(cfg, "enforce.auth.schemes", ""), "sasl") == 0);
}

/* What the JAAS file has for the server. */
enum jaas_content { JAAS_NOTHING, JAAS_UNREADABLE, JAAS_UNUSABLE, JAAS_KEYTAB, JAAS_PASSWORDS };

/* Also sets run->offered_sasl. A file that cannot be understood may offer anything. */
static enum jaas_content read_jaas_content(struct switch_run *run)
{
    char why[VALUE_BYTES];
    struct jaas jaas;
    const char *path = zoo_cfg_text(&run->cfg, JAAS_PROPERTY, NULL), *wrong;
    if (path != NULL || zoo_cfg_is_unreadable(&run->cfg, JAAS_PROPERTY))
        run->offered_sasl = ZOO_SASL_PASSWORDS | ZOO_SASL_KERBEROS;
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
    if (content != JAAS_UNUSABLE)
        run->offered_sasl = (jaas.count > 0 ? ZOO_SASL_PASSWORDS : 0U) | (jaas.has_kerberos ? ZOO_SASL_KERBEROS : 0U);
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
static void propose_sasl(struct switch_run *run, enum jaas_content content)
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
    propose_setting(run, DOUBT, "zookeeper-require-auth", sasl_is_required(cfg) ? "yes" : NULL);
}

static bool has_own_sasl(const struct switch_run *run)
{
    return has_setting(run, "zookeeper-sasl", SOME_FILE) || has_setting(run, "zookeeper-keytab", SOME_FILE);
}

/* ZooKeeper authenticates clients whenever its JAAS file has a section for the server, and never without. */
static bool runs_without_sasl(const struct switch_run *run)
{
    const struct zoo_cfg *cfg = &run->cfg;
    return cfg->has_command_line && json_array_size(cfg->unread) == 0 && run->offered_sasl == 0;
}

/* A provider alone must not cause a refusal, which would come only when ZooKeeper has stopped. */
void sasl_translate(struct switch_run *run)
{
    const struct zoo_cfg *cfg = &run->cfg;
    const enum jaas_content content = read_jaas_content(run);
    if (content != JAAS_NOTHING || zoo_cfg_is_unreadable(cfg, JAAS_PROPERTY) || sasl_is_required(cfg) ||
        (has_sasl_provider(cfg) && has_own_sasl(run)))
        propose_sasl(run, content);
    else if (has_sasl_provider(cfg) && !runs_without_sasl(run) && json_object_get(cfg->values, JAAS_PROPERTY) == NULL)
        findings_add(&run->findings, WARNING,
                     "an authProvider names SASL, but no JAAS file is known; if ZooKeeper has one, set zookeeper-sasl");
}

void sasl_add_for_acls(struct switch_run *run)
{
    if (!runs_without_sasl(run) || has_own_sasl(run))
        propose_sasl(run, JAAS_NOTHING);
    else if (!sasl_is_required(&run->cfg))
        findings_add(&run->findings, WARNING,
                     "ACLs have the scheme sasl, but ZooKeeper runs without SASL; once ZooKeeper has stopped, the "
                     "conversion may need --accept zookeeper-sasl");
}
