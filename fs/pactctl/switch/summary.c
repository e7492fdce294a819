#include "fs/pactctl/switch/summary.h"

#include <inttypes.h>

#include "fs/pactctl/switch/proposals.h"
#include "fs/pactctl/switch/servers.h"

static const struct {
    const char *name, *sentence;
} positions[] =
    {
        [AT_ZOOKEEPER] = {"zookeeper", "ZooKeeper has this host's data."},
        [ON_WAY_THERE] = {"interrupted", "A switch of this host was interrupted."},
        [AT_PACTD] = {"pactd", "pactd has this host's data, and serves when all members have theirs."},
        [ON_WAY_BACK] = {"interrupted", "A switch of this host was interrupted."},
},
  outcomes[] = {
      [OUTCOME_CHECKED] = {"checked", "Nothing was changed."},
      [OUTCOME_UNCHANGED] = {"unchanged", "There was nothing to convert."},
      [OUTCOME_CONVERTED] = {"converted", "The data is converted, and the old files are kept."},
      [OUTCOME_ABORTED] = {"aborted", "The switch is aborted."},
};

static double seconds_of(uint64_t ms)
{
    return (double)ms / 1000;
}

static bool has_started_server(const struct switch_run *run)
{
    if (run->is_trial)
        return false;
    return switch_position(run) == AT_PACTD ? servers_has_replica_unit(run) : run->zookeeper_unit != NULL;
}

static json_t *serving_json(const struct switch_cluster *cluster)
{
    if (cluster->stage != CLUSTER_SERVING)
        return json_null();
    return json_pack("{s:I,s:I}", "znodes", (json_int_t)cluster->znodes, "sessions", (json_int_t)cluster->sessions);
}

static void print_summary_json(const struct switch_run *run)
{
    const struct switch_figures *figures = &run->figures;
    const struct zoo_address *client = &run->cfg.client;
    json_print(json_pack("{s:s,s:s,s:b,s:I,s:I,s:I,s:s?,s:I,s:I,s:I,s:I,s:O?,s:{s:o,s:i},s:o}", "outcome",
                         outcomes[run->outcome].name, "system", positions[switch_position(run)].name, "started",
                         (int)has_started_server(run), "zxid", (json_int_t)figures->zxid, "znodes",
                         (json_int_t)figures->znodes, "sessions", (json_int_t)figures->sessions, "digest",
                         figures->digest, "gap_ms", (json_int_t)figures->gap_ms, "shortest_session_ms",
                         (json_int_t)figures->shortest_session_ms, "warnings", (json_int_t)run->findings.warnings,
                         "refusals", (json_int_t)run->findings.refusals, "settings", run->settings, "client_address",
                         "host", json_text(client->host, strlen(client->host)), "port", (int)client->port, "serving",
                         serving_json(&run->cluster)));
}

static void print_figures(const struct switch_run *run)
{
    const struct switch_figures *figures = &run->figures;
    printf("%" PRIu64 " znodes and %" PRIu64 " sessions at zxid 0x%" PRIx64 ".\n", figures->znodes, figures->sessions,
           figures->zxid);
    if (figures->digest != NULL)
        printf("ZooKeeper's digest: %s.\n", figures->digest);
    if (run->is_trial && figures->gap_ms > 0)
        printf("The expected gap is %.1f s.\n", seconds_of(figures->gap_ms));
    if (run->is_trial && figures->sessions > 0)
        printf("The shortest session has a timeout of %.1f s.\n", seconds_of(figures->shortest_session_ms));
}

static void print_settings(json_t *settings)
{
    puts("These lines of pactd.conf correspond to zoo.cfg:");
    for (void *at = json_object_iter(settings); at != NULL; at = json_object_iter_next(settings, at)) {
        char *line = setting_line(json_object_iter_key(at), json_string_value(json_object_iter_value(at)));
        if (line != NULL)
            printf("    %s\n", line);
        free(line);
    }
}

static void print_cluster(const struct switch_cluster *cluster)
{
    if (cluster->stage == CLUSTER_SERVING)
        printf("The cluster serves, with %" PRIu64 " znodes and %" PRIu64 " sessions.\n", cluster->znodes,
               cluster->sessions);
    else if (cluster->stage != CLUSTER_UNKNOWN)
        printf("The cluster does not serve yet: %s.\n", cluster->text);
}

/* zoo_start.h explains the exit. */
static void print_start_advice(const struct switch_run *run)
{
    const bool is_at_pactd = switch_position(run) == AT_PACTD;
    printf("Start %s now.\n", is_at_pactd ? "pactd" : "ZooKeeper");
    if (is_at_pactd && run->host != NULL)
        puts("Then run pactctl from-zookeeper again to see whether the cluster serves.");
    if (!is_at_pactd && run->outcome == OUTCOME_CONVERTED && run->cfg.server_count > 1)
        puts("If it exits with status 13, start it again when the other hosts serve.");
}

void summary_print(struct switch_run *run, int code)
{
    const struct switch_figures *figures = &run->figures;
    if (code != EXIT_DONE && (!run->is_trial || run->findings.refusals == 0))
        return;
    if (run->is_trial)
        run->outcome = OUTCOME_CHECKED;
    if (run->is_trial && figures->sessions > 0 && figures->gap_ms >= figures->shortest_session_ms)
        findings_add(&run->findings, WARNING,
                     "the expected gap is longer than the shortest session, so clients may give up their sessions");
    if (run->tool->json) {
        print_summary_json(run);
        return;
    }
    if (figures->zxid != 0)
        print_figures(run);
    if (run->is_trial && run->settings != NULL)
        print_settings(run->settings);
    if (run->is_trial && run->settings != NULL && !run->cfg.has_command_line)
        puts("No running ZooKeeper was found, so the Java options of its unit are not considered.");
    printf("%s %s\n", outcomes[run->outcome].sentence, positions[switch_position(run)].sentence);
    print_cluster(&run->cluster);
    if (!run->is_trial && run->outcome != OUTCOME_UNCHANGED && !has_started_server(run))
        print_start_advice(run);
}
