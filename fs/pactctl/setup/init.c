/* init: makes this host the first member of a new cluster. */
#include <unistd.h>

#include "fs/job/runner.h"
#include "fs/pactctl/setup/cluster.h"
#include "fs/pactctl/setup/host.h"
#include "fs/pactctl/setup/place.h"
#include "fs/pactctl/setup/setup.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

enum { FIRST_ID = 1, LEADER_MS = 30000, RETRY_MS = 50 };

/* Returns whether an earlier init with this address has written the files. host move lists all members there. */
static bool is_initialized(const struct host *host, const struct member_place *place)
{
    const struct replica_config *replica = &host->replica;
    return replica->id == FIRST_ID && (replica->members.count == 1 || replica->is_from_setup) &&
           member_is_same_place(&replica->place, place) && host_has(host, FILE_REPLICA_KEY) &&
           host_has(host, FILE_MOUNT_KEY) && host_has(host, FILE_SERVERS);
}

static int check_unused(const struct host *host)
{
    const struct replica_config *replica = &host->replica;
    char servers[SERVERS_TEXT_BYTES];
    if (replica->id != 0)
        return fail("this host is already replica %u of a cluster, at %s; see %s", replica->id,
                    place_text(&replica->place).text, host->dir.files[FILE_PACTD_CONF].path);
    for (enum config_file file = 0; file <= FILE_SERVERS; file++)
        if (file == FILE_PACTD_CONF ? replica->is_configured : host_has(host, file))
            return fail("%s already belongs to a cluster; init does not overwrite it", host->dir.files[file].path);
    if (read_unit_servers(host->dir.path, servers))
        return fail("%s/mount already belongs to a cluster; init does not overwrite it", host->dir.path);
    if (replica->has_data)
        return fail("%s already has the data of a replica; init does not overwrite it", replica->data);
    return EXIT_DONE;
}

static int write_files(struct host *host)
{
    char text[PATH_MAX];
    const struct membership members = {.list = {{.id = FIRST_ID, .place = host->replica.place}}, .count = 1};
    int code = config_dir_begin(&host->dir);
    if (code == EXIT_DONE && keys_generate(host->dir.staging, text, sizeof text) != ERR_OK)
        code = fail("%s", text);
    if (code == EXIT_DONE)
        code = replica_config_stage(&host->dir, &host->replica, &members);
    if (code == EXIT_DONE)
        code = host_stage_servers(host, place_client_address(&host->replica.place).text);
    return code == EXIT_DONE ? config_dir_commit(&host->dir) : code;
}

static int create_cluster(struct host *host, const struct member_place *place)
{
    const int code = place_check(place, host->replica.listen);
    if (code != EXIT_DONE)
        return code;
    host->replica.id = FIRST_ID;
    host->replica.place = *place;
    return write_files(host);
}

/* The replica must answer at its public address, or no other host could join it. */
static int await_leader(struct host *host)
{
    struct link_keys keys;
    struct cluster cluster;
    char text[PATH_MAX];
    if (keys_read(host->dir.files[FILE_REPLICA_KEY].path, &keys, text, sizeof text) != ERR_OK)
        return fail("%s", text);
    tool_use(host->tool, place_client_address(&host->replica.place).text, &keys);
    const uint64_t until_ms = clock_boot_ms() + LEADER_MS;
    while (cluster_ask(host->tool, &cluster, text, sizeof text) != ERR_OK) {
        if (is_interrupted())
            return fail("interrupted");
        if (clock_boot_ms() > until_ms)
            return fail("the replica has started, but does not answer: %s", text);
        pause_ms(RETRY_MS);
    }
    return EXIT_DONE;
}

static int start(struct host *host, bool is_new)
{
    int code = unit_start(&host->replica_unit);
    if (code == EXIT_DONE && is_new)
        code = await_leader(host);
    return code == EXIT_DONE ? unit_start(&host->mount_unit) : code;
}

static int initialize(struct host *host, const struct member_place *place)
{
    const bool is_new = !is_initialized(host, place);
    int code = is_new ? check_unused(host) : EXIT_DONE;
    if (code == EXIT_DONE)
        code = host_check_units(host, is_new);
    if (code == EXIT_DONE && is_new)
        code = create_cluster(host, place);
    if (code == EXIT_DONE)
        code = host_prepare_replica_unit(host);
    if (code == EXIT_DONE && host->starts)
        code = start(host, is_new);
    if (code != EXIT_DONE) {
        host_undo(host);
        return code;
    }
    char *summary = mem_format(is_new ? "This host is replica 1 of a new cluster, at %s."
                                      : "This host is already replica 1 of its cluster, at %s.",
                               place_text(place).text);
    host_report(host, summary, true);
    free(summary);
    return EXIT_DONE;
}

static bool no_start;

const struct option_row init_options[] = {
    {"--no-start", OPTION_FLAG(no_start), "only write the files, and print the commands that start the programs"},
    {0},
};

int command_init(struct tool *tool, char **words)
{
    struct member_place place;
    struct host host;
    int code = place_parse(words[0], &place);
    if (code != EXIT_DONE)
        return code;
    code = host_open(&host, tool, no_start);
    return host_close(&host, code == EXIT_DONE ? initialize(&host, &place) : code);
}
