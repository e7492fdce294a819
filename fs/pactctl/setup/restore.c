/* restore: gives this host's replica a backup to begin with (replica/backup/restored.h).
 *
 * The operator runs the command on one member after another, so it does not wait for the other members. Those may still
 * run the old cluster. The replica is therefore told which cluster it must not rejoin. */
#include <fcntl.h>
#include <sodium.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/job/runner.h"
#include "fs/pactctl/archive/archive.h"
#include "fs/pactctl/setup/data_dir.h"
#include "fs/pactctl/setup/inquiry.h"
#include "fs/pactctl/setup/mounts.h"
#include "fs/pactctl/setup/place.h"
#include "fs/pactctl/setup/remaining_access.h"
#include "fs/pactctl/setup/setup.h"
#include "fs/pactctl/tool/connect.h"
#include "proto/base/memory.h"
#include "proto/codec.h"
#include "proto/os/clock.h"
#include "replica/backup/backup.h"
#include "replica/backup/restored.h"
#include "replica/backup/switch_journal.h"

#define COPY "restore.tmp"

struct restore_command {
    struct host host;
    struct data_dir data;
    bool force, again;
    struct state *backup;
    char witness[MEMBER_PLACE_BYTES]; /* the member of the cluster `running` that has the newest state */
    uint64_t witness_zxid;
    bool is_own_running;                /* This host's replica answers. */
    uint8_t own[CLUSTER_ID_BYTES];      /* the cluster of its data; zeros: it has none, or does not answer */
    uint8_t running[CLUSTER_ID_BYTES];  /* the same, or else the cluster of another member that answers */
    uint8_t replaces[CLUSTER_ID_BYTES]; /* zeros: the replica joins any cluster that it meets */
};

static bool names_cluster(const uint8_t *cluster)
{
    return !sodium_is_zero(cluster, CLUSTER_ID_BYTES);
}

/* --- what is there --- */

static void take_answer(struct restore_command *restore, const char *server, const struct message_status *status)
{
    if (!names_cluster(restore->running))
        memcpy(restore->running, status->cluster, CLUSTER_ID_BYTES);
    if (names_cluster(restore->running) && status->zxid > restore->witness_zxid &&
        memcmp(restore->running, status->cluster, CLUSTER_ID_BYTES) == 0) {
        snprintf(restore->witness, sizeof restore->witness, "%.*s", (int)sizeof restore->witness - 1, server);
        restore->witness_zxid = status->zxid;
    }
}

/* This host's replica is the first that is asked. */
static int survey(struct restore_command *restore)
{
    struct host *host = &restore->host;
    struct inquiry inquiries[1 + LIMIT_ENSEMBLE];
    size_t count = 0;
    const int code = host_use_key(host, host_admin_key(host));
    if (code != EXIT_DONE)
        return code;
    char *servers = mem_format("%s,%s", place_client_address(&host->replica.place).text, host->tool->address);
    for (char *rest = servers; rest != NULL && count <= LIMIT_ENSEMBLE;)
        inquiry_begin(&inquiries[count++], strsep(&rest, ","), &host->tool->keys, INQUIRY_MS);
    for (size_t i = 0; i < count; i++) {
        if (inquiry_await(&inquiries[i]) && i == 0) {
            restore->is_own_running = true;
            memcpy(restore->own, inquiries[i].status.cluster, CLUSTER_ID_BYTES);
        }
        take_answer(restore, inquiries[i].server, &inquiries[i].status);
        inquiry_free(&inquiries[i]);
    }
    free(servers);
    return EXIT_DONE;
}

/* An earlier run has already set the data aside if it has staged a backup. */
static int choose_replaced(struct restore_command *restore)
{
    const struct replica_config *replica = &restore->host.replica;
    struct staged_backup staged = {0};
    const bool is_staged = staged_backup_find(replica->data, &staged);
    if (names_cluster(restore->running) && !restore->force)
        return fail("%s still has the data of the cluster; --force gives up all writes since the backup",
                    names_cluster(restore->own) ? "this member" : "another member");
    if (replica->has_data && !restore->is_own_running && !is_staged && !restore->force)
        return fail("%s has the data of a replica; --force gives up all writes since the backup", replica->data);
    const uint8_t *replaces = names_cluster(restore->running)                     ? restore->running
                              : names_cluster(staged.replaces) || !restore->force ? staged.replaces
                                                                                  : state_cluster(restore->backup);
    memcpy(restore->replaces, replaces, CLUSTER_ID_BYTES);
    return EXIT_DONE;
}

/* Every member must stage the same state, so the backup is left as it is, and the operator is told. */
static void name_undone_changes(const struct restore_command *restore)
{
    bool is_stale;
    struct tree_load load = {.stale = &is_stale};
    struct tool witness = {0};
    tool_use(&witness, restore->witness, &restore->host.tool->less_keys);
    if (restore->witness_zxid != 0 && connect_and_load_tree(&witness, &load) == EXIT_DONE)
        warn_before_restore(load.copy, restore->backup);
    else if (state_next_credential(restore->backup, 0) != NULL)
        fail("warning: no member says which hosts were revoked since the backup; afterwards check pactctl hosts and "
             "pactctl invitations");
    state_free(load.copy);
}

/* --- staging the backup --- */

/* The owner of the replica's key is the user who runs the replica. */
static int open_data(struct restore_command *restore)
{
    const char *path = restore->host.replica.data;
    struct stat key;
    const bool is_new = mkdir(path, 0700) == 0;
    if (!is_new && errno != EEXIST)
        return fail("%s: %s", path, strerror(errno));
    if (is_new && stat(host_admin_key(&restore->host), &key) == 0 && lchown(path, key.st_uid, key.st_gid) != 0)
        return fail("%s: %s", path, strerror(errno));
    return data_dir_open(&restore->data, path);
}

static int write_copy(const struct restore_command *restore)
{
    const struct data_dir *data = &restore->data;
    struct stat owner;
    unlinkat(data->fd, COPY, 0);
    const int fd = openat(data->fd, COPY, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return fail("%s/" COPY ": %s", data->path, strerror(errno));
    FILE *file = mem_check(fdopen(fd, "w"));
    const bool is_written = fstat(data->fd, &owner) == 0 && fchown(fd, owner.st_uid, (gid_t)-1) == 0 &&
                            backup_write(restore->backup, clock_wall_ns(), file) == ERR_OK && fsync(fd) == 0;
    const int code = is_written ? EXIT_DONE : fail("%s/" COPY ": %s", data->path, strerror(errno));
    fclose(file);
    return code;
}

/* The replica runs on until the copy is on the disk. */
static int stage(struct restore_command *restore)
{
    struct data_dir *data = &restore->data;
    const struct staged_backup staged = staged_backup_for(restore->replaces);
    int code = write_copy(restore);
    if (code == EXIT_DONE && is_interrupted())
        code = fail("interrupted");
    if (code == EXIT_DONE && restore->host.has_systemd)
        code = unit_stop(restore->host.replica_unit.name);
    if (code == EXIT_DONE)
        code = data_dir_lock(data);
    if (code == EXIT_DONE)
        code = data_dir_set_aside(data);
    if (code == EXIT_DONE && (renameat(data->fd, COPY, data->fd, staged.name) != 0 || fsync(data->fd) != 0))
        code = fail("%s/%s: %s", data->path, staged.name, strerror(errno));
    unlinkat(data->fd, COPY, 0);
    data_dir_unlock(data);
    return code;
}

/* --- the steps --- */

static int start_restored(struct host *host, bool remounts)
{
    if (!host->starts)
        return remounts ? mounts_end(host, true) : EXIT_DONE;
    int code = host_prepare_replica_unit(host);
    if (code == EXIT_DONE)
        code = unit_start(&host->replica_unit);
    if (code == EXIT_DONE && !host_has_foreign_mount(host))
        code = unit_command("enable", NULL, host->mount_unit.name);
    return code == EXIT_DONE && remounts ? mounts_restart_with_leader(host) : code;
}

static void report_restore(const struct restore_command *restore, const char *summary, bool starts_replica,
                           bool remounts)
{
    const struct host *host = &restore->host;
    const char *former = restore->data.former;
    json_t *commands = host_start_commands(host, starts_replica, remounts);
    if (host->tool->json) {
        json_print(json_pack("{s:I,s:o,s:b,s:o}", "id", (json_int_t)host->replica.id, "kept_data",
                             former != NULL ? json_text(former, strlen(former)) : json_null(), "started",
                             (int)host->starts, "commands", commands));
        return;
    }
    char *text =
        former != NULL ? mem_format("%s The member's former data is in %s.", summary, former) : mem_text(summary);
    host_print(text, commands);
    free(text);
    json_decref(commands);
}

/* A member without data gets the backup from the leader, perhaps before the operator comes to that member. */
static int confirm_restored(struct restore_command *restore)
{
    const bool remounts = !mounts_belong_to(&restore->host, restore->running);
    const int code = start_restored(&restore->host, remounts);
    if (code == EXIT_DONE)
        report_restore(restore, "The cluster has already been restored from this backup.", !restore->is_own_running,
                       remounts);
    return code;
}

static int run_restore(struct restore_command *restore)
{
    struct host *host = &restore->host;
    if (host->replica.id == 0)
        return fail("%s configures no member; run pactctl restore on each member, or pactctl init first",
                    host->dir.files[FILE_PACTD_CONF].path);
    char text[PATH_MAX];
    if (switch_admit_replica(host->replica.data, &(struct zk_seat){0}, text, sizeof text) != ERR_OK)
        return fail("%s", text);
    int code = survey(restore);
    if (code == EXIT_DONE && !restore->again && restored_from(restore->running, restore->backup))
        return confirm_restored(restore);
    if (code == EXIT_DONE)
        code = choose_replaced(restore);
    if (code == EXIT_DONE)
        code = open_data(restore);
    if (code == EXIT_DONE) {
        name_undone_changes(restore);
        code = stage(restore);
    }
    if (code == EXIT_DONE)
        code = start_restored(host, true);
    if (code == EXIT_DONE)
        report_restore(restore,
                       "This member has the backup. The cluster begins when no member has its old data. Hosts that are "
                       "not members must then mount again.",
                       true, true);
    return code;
}

static struct restore_command parsed = {.data = {.fd = -1, .lock = -1}};

const struct option_row restore_options[] = {
    {"--force", OPTION_FLAG(parsed.force),
     "replace a cluster that still has its data; all writes since the backup are given up"},
    {"--again", OPTION_FLAG(parsed.again), "do so even if that cluster was restored from the same backup"},
    {0},
};

int command_restore(struct tool *tool, char **words)
{
    struct restore_command restore = parsed;
    restore.force |= restore.again;
    int code = backup_load(words[0], &restore.backup);
    if (code != EXIT_DONE)
        return code;
    code = host_open(&restore.host, tool, false);
    if (code == EXIT_DONE)
        code = run_restore(&restore);
    data_dir_close(&restore.data);
    state_free(restore.backup);
    return host_close(&restore.host, code);
}
