#include "fs/pactctl/switch/settings_audit.h"

#include "fs/pactctl/switch/zoo_settings.h"

#define ADMIN_SERVER "admin.enableServer"

static bool name_begins_with(const char *name, const char *prefix)
{
    return bytes_begin_with(bytes_of_text(name), prefix);
}

/* The other properties belong to Java and to libraries. */
static bool belongs_to_zookeeper(const char *name)
{
    return !name_begins_with(name, "-D") || name_begins_with(name, "-Djute.") || name_begins_with(name, "-Dznode.");
}

/* ZooKeeper turns the line NAME of zoo.cfg into the property zookeeper.NAME. Nothing reads a property that has this
 * prefix twice. */
static bool has_second_prefix(const char *name)
{
    return name_begins_with(name, "zookeeper.");
}

/* A later release of ZooKeeper may guard access with a setting that the table lacks. */
static bool may_guard_access(const char *name)
{
    static const char *const words[] = {"auth", "sasl", "jaas", "kerberos", "x509", "superuser"};
    bool may_guard = name_begins_with(name, "ssl.");
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        may_guard |= strcasestr(name, words[i]) != NULL;
    return may_guard && belongs_to_zookeeper(name) && !has_second_prefix(name);
}

static const char *shown_name(const char *name)
{
    return name_begins_with(name, "-D") ? name + strlen("-D") : name;
}

static enum finding kind_of_loss(const struct switch_run *run, const struct zoo_setting *setting)
{
    const bool is_unused = setting->needs_sasl != 0 && (setting->needs_sasl & run->offered_sasl) == 0;
    return setting->is_vital && !is_unused ? DOUBT : WARNING;
}

/* An operator who has set the target needs nothing from the value. */
static bool has_own_value(const struct switch_run *run, const struct zoo_setting *setting)
{
    char own[PATH_MAX];
    return setting->target != NULL && switch_read_own_setting(run, setting->target, own);
}

static void report_unreadable(struct switch_run *run, const struct zoo_setting *setting, const char *name)
{
    const enum finding kind = has_own_value(run, setting) ? WARNING : kind_of_loss(run, setting);
    if (setting->target != NULL)
        findings_add_named(&run->findings, kind, name, "the value of %s cannot be read, so %s must be set by hand",
                           name, setting->target);
    else if (setting->reason != NULL)
        findings_add_named(&run->findings, kind, name, "the value of %s cannot be read; %s", name, setting->reason);
    else
        findings_add_named(&run->findings, kind, name, "the value of %s cannot be read; set it in %s", name,
                           run->cfg.path);
}

static void report_lost(struct switch_run *run, const struct zoo_setting *setting, const char *name, const char *value)
{
    const bool is_secret = strcasestr(name, "password") != NULL;
    findings_add_named(&run->findings, kind_of_loss(run, setting), name, "%s=%s: %s", name, is_secret ? "..." : value,
                       setting->reason);
}

/* The value is not shown, because it may be a secret. */
static void report_unknown(struct switch_run *run, const char *name)
{
    const char *shown = shown_name(name);
    if (may_guard_access(name))
        findings_add_named(&run->findings, DOUBT, shown,
                           "%s: this setting is unknown, and is not carried over; it may guard access", shown);
    else if (has_second_prefix(name))
        findings_add(&run->findings, WARNING,
                     "%s: ZooKeeper ignores this name, because it adds the prefix itself; it is not carried over",
                     shown);
    else if (belongs_to_zookeeper(name))
        findings_add(&run->findings, WARNING, "%s: this setting is unknown, and is not carried over", shown);
}

/* `value` is NULL if it cannot be read. */
static void audit_setting(struct switch_run *run, const char *name, const char *value)
{
    const struct zoo_setting *setting = zoo_setting_find(name);
    if (setting == NULL) {
        report_unknown(run, name);
        return;
    }
    if (setting->fate == FATE_HARMLESS || (setting->needs_tls && run->cfg.secure_client.port == 0))
        return;
    if (value == NULL)
        report_unreadable(run, setting, shown_name(name));
    else if (setting->fate == FATE_LOST && *value != '\0' && !zoo_setting_is_neutral(setting, value))
        report_lost(run, setting, shown_name(name), value);
}

static bool may_be_refused(const struct switch_run *run, const char *name, const json_t *value)
{
    const struct zoo_setting *setting = zoo_setting_find(name);
    if (setting == NULL)
        return may_guard_access(name);
    return kind_of_loss(run, setting) == DOUBT && !has_own_value(run, setting) &&
           (json_is_null(value) || !zoo_setting_is_neutral(setting, json_string_value(value)));
}

/* Without --unit, the conversion runs when ZooKeeper has stopped. A refusal must not come as a surprise then. */
static void audit_script_option(struct switch_run *run, const char *name, const json_t *value)
{
    if (may_be_refused(run, name, value) && !json_equal(value, json_object_get(run->cfg.values, name)))
        findings_add(&run->findings, WARNING,
                     "the scripts and the running server differ in %s; the scripts count once that server has stopped",
                     shown_name(name));
}

void settings_audit(struct switch_run *run, enum zoo_release release)
{
    json_t *values = run->cfg.values, *scripts = run->cfg.scripts;
    for (size_t i = 0; i < json_array_size(run->cfg.unread); i++)
        findings_add(&run->findings, WARNING, "Java's options are not considered in %s",
                     json_string_value(json_array_get(run->cfg.unread, i)));
    for (void *at = json_object_iter(values); at != NULL; at = json_object_iter_next(values, at))
        audit_setting(run, json_object_iter_key(at), json_string_value(json_object_iter_value(at)));
    if (run->cfg.has_command_line && run->zookeeper_unit == NULL)
        for (void *at = json_object_iter(scripts); at != NULL; at = json_object_iter_next(scripts, at))
            audit_script_option(run, json_object_iter_key(at), json_object_iter_value(at));
    if (json_object_get(values, ADMIN_SERVER) == NULL && release != ZOO_RELEASE_BELOW_3_5 &&
        !run->served.is_3_10_or_later)
        findings_add(&run->findings, WARNING, ADMIN_SERVER " is on by default in ZooKeeper 3.5 to 3.9: %s",
                     zoo_setting_find(ADMIN_SERVER)->reason);
}
