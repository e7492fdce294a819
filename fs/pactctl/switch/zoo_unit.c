#include "fs/pactctl/switch/zoo_unit.h"

#include "fs/pactctl/setup/units.h"
#include "proto/base/memory.h"

/* The dependencies along which systemd passes on a stop. */
static const struct dependency {
    const char *property; /* of the unit that is stopped */
    const char *setting;  /* in the file of the unit that follows */
    bool needs_unit;      /* That unit cannot start without the other. */
} dependencies[] = {
    {"RequiredBy", "Requires", true},
    {"RequisiteOf", "Requisite", true},
    {"BoundBy", "BindsTo", true},
    {"ConsistsOf", "PartOf", false},
    {"PropagatesStopTo", "StopPropagatedFrom", false},
};

struct dependents_search {
    struct findings *findings;
    const char *zookeeper;
    bool warns_of_idle;
    json_t *seen; /* The keys are names of units. */
};

enum zoo_unit_state zoo_unit_state(const char *unit)
{
    char *text = unit_property(unit, "ActiveState");
    enum zoo_unit_state state = ZOO_UNIT_UP;
    if (strcmp(text, "inactive") == 0)
        state = ZOO_UNIT_INACTIVE;
    else if (strcmp(text, "failed") == 0)
        state = ZOO_UNIT_FAILED;
    free(text);
    return state;
}

static void report_dependent(const struct dependents_search *search, const char *dependent,
                             const struct dependency *dependency, const char *unit)
{
    if (zoo_unit_state(dependent) == ZOO_UNIT_UP)
        findings_add_named(search->findings, DOUBT, dependent,
                           "%s would stop with %s: replace its %s=%s by Wants=, and run systemctl daemon-reload",
                           dependent, search->zookeeper, dependency->setting, unit);
    else if (search->warns_of_idle && dependency->needs_unit && unit == search->zookeeper)
        findings_add(search->findings, WARNING,
                     "%s cannot start without ZooKeeper: replace its %s=%s by Wants=", dependent, dependency->setting,
                     unit);
}

/* A stop also passes through units that do not run. */
static void find_dependents(const struct dependents_search *search, const char *unit)
{
    for (size_t i = 0; i < sizeof dependencies / sizeof *dependencies; i++) {
        char *names = unit_property(unit, dependencies[i].property), *rest = NULL;
        for (char *name = strtok_r(names, " \n", &rest); name != NULL; name = strtok_r(NULL, " \n", &rest)) {
            const bool is_unit_name = strchr(name, '.') != NULL;
            if (!is_unit_name || json_object_get(search->seen, name) != NULL)
                continue;
            json_object_set_new_nocheck(search->seen, name, json_true());
            report_dependent(search, name, &dependencies[i], unit);
            find_dependents(search, name);
        }
        free(names);
    }
}

void zoo_unit_check_dependents(const char *unit, bool warns_of_idle, struct findings *findings)
{
    char *id = unit_property(unit, "Id");
    const struct dependents_search search = {findings, *id != '\0' ? id : unit, warns_of_idle,
                                             mem_check(json_object())};
    json_object_set_new_nocheck(search.seen, search.zookeeper, json_true());
    find_dependents(&search, search.zookeeper);
    json_decref(search.seen);
    free(id);
}
