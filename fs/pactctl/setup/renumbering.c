#include "fs/pactctl/setup/renumbering.h"

#include "fs/pactctl/setup/place.h"
#include "proto/base/memory.h"
#include "proto/net/port.h"

#define HEADING "# pactctl host renumber has applied these pairs, and does not apply them again.\n"

struct plan {
    struct host *host;
    const struct renamings *given;
    struct membership *members;
    size_t groups[LIMIT_ENSEMBLE]; /* for each pair, the lowest index among the pairs that are linked with it */
};

static bool knows_host(const struct plan *plan, const char *name)
{
    for (size_t i = 0; i < plan->members->count; i++)
        if (strcmp(plan->members->list[i].place.host, name) == 0)
            return true;
    return servers_have(plan->host->dir.files[FILE_SERVERS].old, name);
}

/* One unknown host is no error, because this host may have missed a change of the members. */
static int check_known(const struct plan *plan)
{
    size_t known = 0;
    for (const struct renaming *pair = plan->given->list; pair < plan->given->list + plan->given->count; pair++) {
        if (knows_host(plan, pair->from) || knows_host(plan, pair->to))
            known++;
        else
            fail("warning: this host knows no member at %s", pair->from);
    }
    return known > 0 ? EXIT_DONE : fail("%s has none of these hosts", plan->host->dir.path);
}

/* --- groups --- */

static void merge_groups(struct plan *plan, size_t a, size_t b)
{
    for (size_t i = 0; i < plan->given->count; i++)
        if (plan->groups[i] == a || plan->groups[i] == b)
            plan->groups[i] = a < b ? a : b;
}

static void find_groups(struct plan *plan)
{
    const struct renamings *given = plan->given;
    for (size_t i = 0; i < given->count; i++)
        plan->groups[i] = i;
    for (size_t i = 0; i < given->count; i++) {
        const struct renaming *next = renamings_find(given, given->list[i].to);
        if (next != NULL)
            merge_groups(plan, plan->groups[i], plan->groups[next - given->list]);
    }
}

static void collect_group(const struct plan *plan, size_t first, struct renamings *group)
{
    group->count = 0;
    for (size_t i = first; i < plan->given->count; i++)
        if (plan->groups[i] == first)
            group->list[group->count++] = plan->given->list[i];
}

static bool is_new_host(const struct renamings *group, const char *name)
{
    for (size_t i = 0; i < group->count; i++)
        if (strcmp(group->list[i].to, name) == 0)
            return true;
    return false;
}

/* --- signs that a group was applied --- */

static bool is_here(const char *name)
{
    char *address = mem_format("%s:0", name);
    const bool here = address_is_here(address);
    free(address);
    return here;
}

/* This overrules every other sign. So hosts that swap their addresses back can use the same pairs again. */
static bool has_own_host_moved(const struct plan *plan, const struct renamings *group)
{
    const struct renaming *own = renamings_find(group, plan->host->replica.place.host);
    return own != NULL && !is_here(own->from) && is_here(own->to);
}

static bool is_recorded(const struct plan *plan, const struct renamings *group)
{
    const char *record = plan->host->dir.files[FILE_RENUMBERED].old;
    bool has_all = record != NULL;
    for (size_t i = 0; i < group->count && has_all; i++) {
        char *line = mem_format("\n%s=%s\n", group->list[i].from, group->list[i].to);
        has_all = strstr(record, line) != NULL;
        free(line);
    }
    return has_all;
}

/* A chain such as A=B B=C gives up the host A, and brings in the host C. */
static bool is_finished_chain(const struct plan *plan, const struct renamings *group)
{
    bool has_end = false;
    for (const struct renaming *pair = group->list; pair < group->list + group->count; pair++) {
        if (!is_new_host(group, pair->from) && knows_host(plan, pair->from))
            return false;
        has_end |= renamings_find(group, pair->to) == NULL && knows_host(plan, pair->to);
    }
    return has_end;
}

/* A replica that has kept its own address learns the new list by itself, perhaps before the operator comes. */
static bool is_learned(const struct plan *plan, const struct renamings *group)
{
    const struct membership *configured = &plan->host->replica.members;
    for (size_t i = 0; i < configured->count; i++) {
        const struct renaming *pair = renamings_find(group, configured->list[i].place.host);
        const struct listed *known = membership_find(plan->members, configured->list[i].id);
        if (pair != NULL && known != NULL && strcmp(known->place.host, pair->to) == 0)
            return true;
    }
    return false;
}

/* The replica may have saved the old addresses once more, while the ensemble had not recorded the new ones. */
static void keep_configured_places(struct plan *plan, const struct renamings *group)
{
    const struct membership *configured = &plan->host->replica.members;
    for (size_t i = 0; i < configured->count; i++) {
        struct listed *known = membership_find(plan->members, configured->list[i].id);
        if (known != NULL && is_new_host(group, configured->list[i].place.host))
            known->place = configured->list[i].place;
    }
}

/* Returns whether the group must be skipped. plan->members then has the group's result. */
static bool skip_group(struct plan *plan, const struct renamings *group)
{
    if (group->count == 1 || has_own_host_moved(plan, group))
        return false;
    if (!is_recorded(plan, group))
        return is_finished_chain(plan, group) || is_learned(plan, group);
    keep_configured_places(plan, group);
    return true;
}

/* --- the record --- */

/* An earlier pair is forgotten when its new host is renamed again. */
static void print_earlier_pairs(FILE *to, const char *record, const struct renamings *given)
{
    char *copy = mem_text(record != NULL ? record : "");
    for (char *rest = copy, *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *sign = strchr(line, '=');
        if (sign != NULL && renamings_find(given, sign + 1) == NULL && renamings_find(given, line) == NULL)
            fprintf(to, "%s\n", line);
    }
    free(copy);
}

static int stage_record(const struct plan *plan)
{
    const struct renamings *given = plan->given;
    const char *old = plan->host->dir.files[FILE_RENUMBERED].old;
    char *text = NULL;
    size_t len;
    FILE *to = mem_check(open_memstream(&text, &len));
    fputs(HEADING, to);
    print_earlier_pairs(to, old, given);
    for (const struct renaming *pair = given->list; pair < given->list + given->count; pair++)
        if (renamings_find(given, pair->to) != NULL || is_new_host(given, pair->from))
            fprintf(to, "%s=%s\n", pair->from, pair->to);
    fclose(to);
    const bool differs = strcmp(mem_check(text), old != NULL ? old : HEADING) != 0;
    const int code = differs ? config_dir_stage(&plan->host->dir, FILE_RENUMBERED, text) : EXIT_DONE;
    free(text);
    return code;
}

/* --- the plan --- */

static void find_pending(struct plan *plan, struct renamings *pending)
{
    struct renamings group;
    pending->count = 0;
    for (size_t first = 0; first < plan->given->count; first++) {
        collect_group(plan, first, &group);
        if (group.count == 0 || skip_group(plan, &group))
            continue;
        for (size_t i = 0; i < group.count; i++)
            pending->list[pending->count++] = group.list[i];
    }
}

int renumbering_plan(struct host *host, struct renamings *renamings, struct membership *members)
{
    const struct renamings given = *renamings;
    struct plan plan = {.host = host, .given = &given, .members = members};
    int code = check_known(&plan);
    find_groups(&plan);
    find_pending(&plan, renamings);
    for (size_t i = 0; i < members->count && code == EXIT_DONE; i++) {
        const struct renaming *pair = renamings_find(renamings, members->list[i].place.host);
        if (pair != NULL)
            code = place_update(pair->to, &members->list[i].place);
    }
    return code == EXIT_DONE ? stage_record(&plan) : code;
}
