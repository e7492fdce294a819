/* backup: writes the whole tree, as it is at one zxid, to a file that `pactd --restore` reads. */
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "fs/client/text/moment.h"
#include "fs/pactctl/archive/archive.h"
#include "fs/pactctl/archive/backup_data.h"
#include "fs/pactctl/archive/backup_series.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/output.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/os/clock.h"
#include "replica/backup/backup.h"

enum { TEXT_BYTES = 256 };

static void print_backup(const struct tool *tool, const struct backup_info *info)
{
    char cluster[2 * CLUSTER_ID_BYTES + 1], taken[TIME_TEXT_BYTES];
    sodium_bin2hex(cluster, sizeof cluster, info->cluster, sizeof info->cluster);
    if (tool->json) {
        json_print(json_pack("{s:I,s:I,s:I,s:s}", "zxid", (json_int_t)info->zxid, "znodes", (json_int_t)info->nodes,
                             "taken_ns", (json_int_t)info->taken_ns, "cluster", cluster));
        return;
    }
    time_text(info->taken_ns, taken);
    printf("%" PRIu64 " znodes at zxid 0x%" PRIx64 ", taken %s, cluster %s\n", info->nodes, info->zxid, taken, cluster);
}

static int read_backup(const char *name, struct backup_info *info, struct state **state)
{
    const bool is_input = strcmp(name, "-") == 0;
    char text[TEXT_BYTES];
    FILE *file = is_input ? stdin : fopen(name, "re");
    if (file == NULL)
        return fail("%s: %s", name, strerror(errno));
    const int code = backup_read(file, info, state, text, sizeof text);
    if (!is_input)
        fclose(file);
    return code == ERR_OK ? EXIT_DONE : fail("%s: %s", is_input ? "standard input" : name, text);
}

int backup_load(const char *name, struct state **state)
{
    struct backup_info info;
    return read_backup(name, &info, state);
}

static int check_backup(const struct tool *tool, const char *name)
{
    struct backup_info info = {0};
    struct state *state = NULL;
    const int code = read_backup(name, &info, &state);
    if (code != EXIT_DONE)
        return code;
    state_free(state);
    print_backup(tool, &info);
    return EXIT_DONE;
}

/* Where the state of a backup comes from. */
struct source {
    const char *data; /* the directory of a stopped replica; NULL: the running replicas */
    uint64_t before;  /* as in backup_data_read */
    bool may_be_stale;
};

static int get_state(struct tool *tool, const struct source *source, bool *is_stale, struct state **state)
{
    if (source->data != NULL)
        return backup_data_read(source->data, source->before, state);
    struct tree_load load = {.stale = source->may_be_stale ? is_stale : NULL};
    const int code = connect_and_load_tree(tool, &load);
    *state = load.copy;
    return code;
}

/* The whole tree is fetched before any of it is written, so a slow output never keeps a replica waiting. */
static int write_backup(struct tool *tool, const struct source *source, struct output *output, bool *is_stale,
                        struct backup_info *info)
{
    const int64_t now_ns = clock_wall_ns();
    struct state *state;
    int code = get_state(tool, source, is_stale, &state);
    if (code != EXIT_DONE)
        return code;
    *info = (struct backup_info){.zxid = state_zxid(state), .nodes = state_nodes(state), .taken_ns = now_ns};
    memcpy(info->cluster, state_cluster(state), sizeof info->cluster);
    if (backup_write(state, info->taken_ns, output->file) != ERR_OK)
        code = fail("%s: %s", output->draft.path == NULL ? "the output" : output->draft.path, strerror(errno));
    state_free(state);
    return code;
}

static int take_backup(struct tool *tool, const struct source *source, const char *name)
{
    struct output output;
    struct backup_info info;
    int code = output_open(&output, name);
    if (code != EXIT_DONE)
        return code;
    bool is_output = output.file == stdout, is_stale = false;
    code = write_backup(tool, source, &output, &is_stale, &info);
    if (code != EXIT_DONE) {
        output_drop(&output);
        return code;
    }
    code = output_keep(&output);
    if (code == EXIT_DONE && is_stale)
        fprintf(stderr,
                "pactctl: the replica has no leader: writes after zxid 0x%" PRIx64
                " that other replicas have acknowledged are not in this backup\n",
                info.zxid);
    if (code == EXIT_DONE && !is_output)
        print_backup(tool, &info);
    else if (code == EXIT_DONE && source->data != NULL)
        fprintf(stderr, "pactctl: the backup ends at zxid 0x%" PRIx64 "\n", info.zxid);
    return code;
}

/* No older backup is deleted before the new one has been read back. */
static int add_to_series(struct tool *tool, const char *directory, int64_t count)
{
    const int lock = series_lock(directory);
    if (lock < 0)
        return EXIT_FAILED;
    char *path = series_next_path(directory);
    struct state *state = NULL;
    int code = take_backup(tool, &(struct source){0}, path);
    if (code == EXIT_DONE && (code = backup_load(path, &state)) != EXIT_DONE)
        unlink(path);
    if (code == EXIT_DONE) {
        state_free(state);
        code = series_trim(directory, path, count);
    }
    free(path);
    close(lock);
    return code;
}

static int print_latest(const struct tool *tool, const char *directory)
{
    char *path;
    const int code = series_find_latest(directory, &path);
    if (code != EXIT_DONE)
        return code;
    if (tool->json)
        json_print(json_pack("{s:o}", "file", json_text(path, strlen(path))));
    else
        puts(path);
    free(path);
    return EXIT_DONE;
}

static struct {
    struct source source;
    const char *metrics;
    int64_t retained;
    bool only_checks, finds_latest;
} parsed;

static bool parse_zxid(const char *text, void *field)
{
    struct moment moment = {0};
    const bool is_zxid = moment_parse(text, &moment) == ERR_OK && moment.zxid != 0;
    *(uint64_t *)field = moment.zxid;
    return is_zxid;
}

const struct option_row backup_options[] = {
    {"--check", OPTION_FLAG(parsed.only_checks), "only read and verify FILE"},
    {"--stale", OPTION_FLAG(parsed.source.may_be_stale), "if no majority is left, back up a surviving replica"},
    {"--data", OPTION_TEXT(parsed.source.data, "DIR", "the data directory of a stopped replica"),
     "if no replica can start, back up a stopped replica's directory"},
    {"--before", OPTION_CUSTOM(parsed.source.before, parse_zxid, "ZXID", "a zxid, such as 0x100000005"),
     "leave out that entry and all later ones"},
    {"--latest", OPTION_FLAG(parsed.finds_latest), "verify the backup in DIR that was taken last, and print its path"},
    {"--retain", OPTION_NUMBER(parsed.retained, 1, INT64_MAX, "COUNT", "a number of at least 1"),
     "add a verified backup to DIR, and keep only the newest COUNT"},
    {"--metrics", OPTION_TEXT(parsed.metrics, "FILE", "the name of a file"),
     "write the outcome to FILE, for Prometheus"},
    {0},
};

static int check_options(int arguments)
{
    const struct source *source = &parsed.source;
    const int modes = parsed.only_checks + parsed.finds_latest + source->may_be_stale + (source->data != NULL) +
                      (parsed.retained > 0);
    if (parsed.finds_latest && (modes > 1 || parsed.metrics != NULL || arguments != 1))
        return usage("backup --latest takes a directory, and no other option");
    if (parsed.only_checks && source->may_be_stale)
        return usage("backup takes either --check or --stale");
    if (source->before != 0 && source->data == NULL)
        return usage("backup: --before needs --data");
    if (modes > 1 || arguments != 1 || (parsed.metrics != NULL && parsed.retained == 0))
        return WRONG_ARGUMENTS;
    return EXIT_DONE;
}

int command_backup(struct tool *tool, char **words)
{
    int code = check_options(count_words(words));
    if (code != EXIT_DONE)
        return code;
    const char *path = words[0];
    if (parsed.finds_latest)
        return print_latest(tool, path);
    if (parsed.only_checks)
        return check_backup(tool, path);
    if (parsed.retained == 0)
        return take_backup(tool, &parsed.source, path);
    code = add_to_series(tool, path, parsed.retained);
    if (parsed.metrics != NULL && series_write_metrics(parsed.metrics, code == EXIT_DONE) != EXIT_DONE)
        return EXIT_FAILED;
    return code;
}
