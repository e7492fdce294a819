#include "fs/pactctl/switch/switch.h"

#include <unistd.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"

static struct switch_run parsed;
static const char *accepted_names;

/* A name that begins with a dash is the next option, after a forgotten value. */
static bool parse_name(const char *text, void *field)
{
    *(const char **)field = text;
    return *text != '\0' && *text != '-';
}

const struct option_row from_zookeeper_options[] = {
    {"-n", OPTION_FLAG(parsed.is_trial),
     "change nothing; list the obstacles and pactd's settings, while ZooKeeper runs"},
    {"-f", OPTION_FLAG(parsed.findings.is_forced), "go on in spite of all refusals that name this option"},
    {"--accept", OPTION_CUSTOM(accepted_names, parse_name, "NAME", "names of refusals, with commas"),
     "go on in spite of the refusal with this name; commas separate names"},
    {"--anew", OPTION_FLAG(parsed.is_anew), "convert even if ZooKeeper has not served here since to-zookeeper"},
    {"--unit", OPTION_CUSTOM(parsed.zookeeper_unit, parse_name, "UNIT", "the name of ZooKeeper's systemd unit"),
     "stop and disable this systemd unit of ZooKeeper"},
    {0},
};

const struct option_row to_zookeeper_options[] = {
    {"-n", OPTION_FLAG(parsed.is_trial), "change nothing; list the obstacles and losses, while pactd runs"},
    {"-f", OPTION_FLAG(parsed.findings.is_forced), "go on in spite of all refusals that name this option"},
    {"--accept", OPTION_CUSTOM(accepted_names, parse_name, "NAME", "names of refusals, with commas"),
     "go on in spite of the refusal with this name"},
    {"--unit", OPTION_CUSTOM(parsed.zookeeper_unit, parse_name, "UNIT", "the name of ZooKeeper's systemd unit"),
     "enable and start this systemd unit of ZooKeeper"},
    {0},
};

static int read_switch_arguments(struct switch_run *run, char **words)
{
    if (*words[count_words(words) - 1] == '\0')
        return WRONG_ARGUMENTS;
    if (accepted_names != NULL)
        findings_accept(&run->findings, accepted_names);
    run->findings.lists_all = run->is_trial;
    run->data_path = words[1];
    return zoo_cfg_read(words[0], &run->cfg);
}

static bool are_one_directory(const char *first, const char *second)
{
    struct stat a, b;
    if (stat(first, &a) != 0 || stat(second, &b) != 0)
        return strcmp(first, second) == 0;
    return a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

static int open_configured_host(struct switch_run *run)
{
    char value[PATH_MAX];
    const char *config_dir = run->tool->config_dir;
    if (!read_setting(config_dir, "pactd.conf", "id", value, sizeof value))
        return run->data_path != NULL
                   ? EXIT_DONE
                   : fail("%s/pactd.conf configures no member; name the replica's data directory", config_dir);
    const char *configured = read_setting(config_dir, "pactd.conf", "data", value, sizeof value) ? value : DEFAULT_DATA;
    if (run->data_path != NULL && !are_one_directory(run->data_path, configured))
        return EXIT_DONE;
    run->host = mem_new(sizeof *run->host);
    if (run->data_path == NULL)
        run->data_path = run->host->replica.data;
    return host_open(run->host, run->tool, false);
}

static int open_zoo_dirs(struct switch_run *run)
{
    struct zoo_dir *dirs = run->zoo_dirs;
    if (zoo_dir_open(&dirs[0], run->cfg.data_dir) != EXIT_DONE || zoo_dir_open(&dirs[1], run->cfg.log_dir) != EXIT_DONE)
        return EXIT_FAILED;
    run->zoo_dir_count = are_one_directory(dirs[0].path, dirs[1].path) ? 1 : 2;
    return EXIT_DONE;
}

/* While ZooKeeper is fenced, a missing directory has a mistyped name, or its disk is not mounted. */
static int open_replica_dir(struct switch_run *run, bool may_create)
{
    char text[PATH_MAX];
    if (may_create && access(run->data_path, F_OK) != 0 && errno == ENOENT) {
        if (run->is_trial)
            return EXIT_DONE;
        const int error = -disk_make_directory(run->data_path);
        if (error != 0)
            return fail("%s: %s", run->data_path, strerror(error));
    }
    if (local_dir_open(&run->data, run->data_path) != EXIT_DONE ||
        (!run->is_trial && local_dir_lock(&run->data) != EXIT_DONE))
        return EXIT_FAILED;
    return switch_journal_read(run->data_path, &run->journal, text, sizeof text) == ERR_OK ? EXIT_DONE
                                                                                           : fail("%s", text);
}

static int check_pairing(struct switch_run *run)
{
    const struct switch_journal *journal = &run->journal;
    if (journal->phase != SWITCH_NONE && !are_one_directory(journal->directory, run->zoo_dirs[0].path))
        findings_add_named(&run->findings, DOUBT, "other-directory", "%s was converted from %s, but %s names %s",
                           run->data_path, journal->directory, run->cfg.path, run->zoo_dirs[0].path);
    return findings_code(&run->findings);
}

static int check_separate(const struct switch_run *run)
{
    for (size_t i = 0; i < run->zoo_dir_count; i++)
        if (are_one_directory(run->data_path, run->zoo_dirs[i].path) ||
            are_one_directory(run->data_path, run->zoo_dirs[i].parent.path))
            return fail("%s is ZooKeeper's directory; name the data directory of pactd", run->data_path);
    return EXIT_DONE;
}

int switch_open(struct switch_run *run, struct tool *tool, bool is_way_back, char **words)
{
    *run = parsed;
    run->tool = tool;
    run->is_way_back = is_way_back;
    signal(SIGPIPE, SIG_IGN); /* A lost ssh connection must not end the process halfway. */
    signal(SIGXFSZ, SIG_IGN);
    int code = read_switch_arguments(run, words);
    if (code == EXIT_DONE)
        code = open_configured_host(run);
    if (code == EXIT_DONE && !run->is_trial && access(run->cfg.data_dir, F_OK) == 0)
        code = local_dir_open(&run->zoo_lock, run->cfg.data_dir) == EXIT_DONE ? local_dir_lock(&run->zoo_lock)
                                                                              : EXIT_FAILED;
    if (code == EXIT_DONE)
        code = open_zoo_dirs(run);
    if (code == EXIT_DONE)
        code = check_separate(run);
    if (code == EXIT_DONE)
        code = open_replica_dir(run, run->zoo_dirs[0].state != ZOO_FENCED || run->findings.is_forced);
    return code == EXIT_DONE ? check_pairing(run) : code;
}

int switch_close(struct switch_run *run, int code)
{
    local_dir_close(&run->data);
    zoo_dir_close(&run->zoo_dirs[0]);
    zoo_dir_close(&run->zoo_dirs[1]);
    local_dir_close(&run->zoo_lock);
    zoo_cfg_free(&run->cfg);
    json_decref(run->settings);
    findings_free(&run->findings);
    if (run->host != NULL)
        host_close(run->host, code);
    free(run->host);
    return code;
}

bool switch_is_given_back(const struct switch_run *run)
{
    return run->data.path != NULL && local_dir_stat(&run->data, SWITCH_GIVEN_BACK).st_mode != 0;
}

enum switch_position switch_position(const struct switch_run *run)
{
    if (run->journal.phase != SWITCH_NONE && run->journal.phase != SWITCH_DONE)
        return ON_WAY_THERE;
    if (run->zoo_dirs[0].state != ZOO_FENCED)
        return AT_ZOOKEEPER;
    return switch_is_given_back(run) ? ON_WAY_BACK : AT_PACTD;
}

const struct zoo_dir *switch_log_dir(const struct switch_run *run)
{
    return &run->zoo_dirs[run->zoo_dir_count - 1];
}

void switch_check_zoo_dirs(struct switch_run *run)
{
    for (size_t i = 0; i < run->zoo_dir_count; i++) {
        const char *obstacle = zoo_dir_obstacle(&run->zoo_dirs[i]);
        if (obstacle != NULL)
            findings_add(&run->findings, REFUSAL, "%s cannot be exchanged: %s", run->zoo_dirs[i].path, obstacle);
    }
}

bool switch_read_own_setting(const struct switch_run *run, const char *name, char value[PATH_MAX])
{
    return run->host != NULL && read_setting(run->host->dir.path, "pactd.conf", name, value, PATH_MAX);
}

uint64_t switch_start_timeout_ms(const struct switch_run *run)
{
    enum { LEAST_MS = 30000, GAPS = 10 };
    return number_max(LEAST_MS, GAPS * run->figures.gap_ms);
}

void switch_count_session(struct switch_figures *figures, uint32_t timeout_ms)
{
    if (figures->sessions++ == 0 || timeout_ms < figures->shortest_session_ms)
        figures->shortest_session_ms = timeout_ms;
}
