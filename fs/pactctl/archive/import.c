/* import: copies the znodes of a ZooKeeper ensemble, from its data files or from a running server. */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/pactctl/archive/archive.h"
#include "fs/pactctl/archive/import_check.h"
#include "fs/pactctl/archive/import_surplus.h"
#include "fs/pactctl/archive/import_tar.h"
#include "fs/pactctl/archive/import_trial.h"
#include "fs/pactctl/tool/ask.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/long_names.h"
#include "fs/pactctl/zookeeper/zk_files.h"
#include "fs/pactctl/zookeeper/zk_live.h"
#include "fs/pactctl/zookeeper/zk_restore.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"

enum {
    TEXT_BYTES = 8192,
    AROUND_BYTES = 256 /* The allowance for an encoded request without its path, data and ACL. */
};

/* What happens to the znodes that the destination has already. */
enum existing { EXISTING_REFUSED, EXISTING_REPLACED, EXISTING_REPLACED_OR_DELETED };

struct import {
    struct tool *tool;
    const char *source, *log_directory, *auth_file;
    const char *below; /* The destination: "" or "/a/b". */
    char auth[1024];
    bool is_live, only_look;
    enum existing existing;
    struct surplus surplus;
    struct zk_tree tree;
    struct zk_files files;
    struct import_check check;
    uint64_t sent, deleted; /* These count the last pass only. */
};

/* The requests of one transaction. */
struct batch {
    struct request ops[LIMIT_MULTI_OPS];
    char *paths[LIMIT_MULTI_OPS]; /* The requests point into these strings. */
    size_t count, bytes;
};

static int fail_at(const struct import *import, const struct zk_znode *znode, const char *wrong)
{
    return fail("%s%s: %s", import->below, znode->path_len == 0 ? "/" : znode->path, wrong);
}

static const char *destination_of(const struct import *import)
{
    return *import->below == '\0' ? "/" : import->below;
}

/* --- reading --- */

/* Reads the credentials from the first line of a file. On the command line, other users could see them. */
static int read_auth(struct import *import)
{
    if (import->auth_file == NULL)
        return EXIT_DONE;
    const bool standard_input = strcmp(import->auth_file, "-") == 0;
    FILE *file = standard_input ? stdin : fopen(import->auth_file, "r");
    if (file == NULL)
        return fail("%s: %s", import->auth_file, strerror(errno));
    const bool read = fgets(import->auth, sizeof import->auth, file) != NULL;
    if (!standard_input)
        fclose(file);
    size_t len = strlen(import->auth);
    const char *wrong = len + 1 == sizeof import->auth ? "the line is too long" : text_clean(import->auth, &len);
    if (wrong != NULL)
        return usage("%s, line 1: %s", import->auth_file, wrong);
    import->auth[strcspn(import->auth, "\r\n")] = '\0';
    return read && strchr(import->auth, ' ') != NULL
               ? EXIT_DONE
               : usage("%s must have a line like: digest bob:secret", import->auth_file);
}

static int read_source(struct import *import)
{
    char text[TEXT_BYTES] = "";
    const char *auth = import->auth_file == NULL ? NULL : import->auth;
    const bool read = import->is_live ? zk_live_read(import->source, auth, &import->tree, text, sizeof text)
                                      : zk_files_read(import->source, import->log_directory, &import->files,
                                                      &import->tree, text, sizeof text);
    if (read && import->files.warning != NULL) {
        fail("warning: %s: %s", import->source, import->files.warning);
        import->check.warnings++;
    }
    return read ? EXIT_DONE : fail("%s", text);
}

/* --- requests --- */

static void batch_clear(struct batch *batch)
{
    for (size_t i = 0; i < batch->count; i++) {
        zk_restore_free(&batch->ops[i]);
        free(batch->paths[i]);
    }
    batch->count = batch->bytes = 0;
}

static int batch_send(struct import *import, struct batch *batch)
{
    struct result result;
    if (batch->count == 0)
        return EXIT_DONE;
    client_call(import->tool->client, &(struct request){.kind = OP_MULTI, .multi = {batch->ops, batch->count}},
                &result);
    int code = EXIT_DONE;
    if (result.code != ERR_OK) {
        const char *path = batch->paths[result.failed < batch->count ? result.failed : 0];
        code = fail("%s: %s; %" PRIu64 " znodes were imported before this error", path, error_text(result.code),
                    import->sent);
    }
    import->sent += batch->count;
    batch_clear(batch);
    return code;
}

static int batch_add(struct import *import, struct batch *batch, const struct zk_znode *znode, bool replace)
{
    struct request request;
    char *path;
    const char *wrong = zk_restore_below(znode, import->below, replace, &path, &request);
    if (wrong != NULL)
        return fail_at(import, znode, wrong);
    const struct op_create *create = &request.restore.create;
    const size_t bytes =
        create->at.path.len + create->long_name.len + create->data.len + create->acl.len + AROUND_BYTES;
    int code = EXIT_DONE;
    if (batch->count == LIMIT_MULTI_OPS || batch->bytes + bytes > LIMIT_REQUEST_BYTES)
        code = batch_send(import, batch);
    batch->ops[batch->count] = request;
    batch->paths[batch->count++] = path;
    batch->bytes += bytes;
    return code;
}

/* --- passes --- */

/* Creates the new znodes and replaces the changed ones. */
static int send_changes(struct import *import, bool is_first)
{
    struct batch *batch = mem_new(sizeof *batch);
    struct zk_znode *znode = NULL;
    int code = EXIT_DONE;
    struct progress progress = {.what = "importing, znodes"};
    import->sent = 0;
    while (code == EXIT_DONE && (znode = zk_tree_next(&import->tree, znode)) != NULL) {
        progress_show(&progress, import->sent, 0);
        if ((znode->fate == ZK_NEW || znode->fate == ZK_CHANGED) && !zk_is_left_out(znode))
            code = batch_add(import, batch, znode, import->existing != EXISTING_REFUSED || !is_first);
    }
    progress_end(&progress);
    if (code == EXIT_DONE)
        code = batch_send(import, batch);
    batch_clear(batch);
    free(batch);
    return code;
}

static struct request deletion_of(const char *path)
{
    return (struct request){.kind = OP_DELETE, .delete = {.at = where_of(path), .version = NO_VERSION_CHECK}};
}

/* Deletes the surplus, children first. A znode with a lifetime can end meanwhile, which fails the whole transaction.
 * The deletions before that znode are then sent without it. */
static int delete_surplus(struct import *import)
{
    struct request *ops = mem_array(LIMIT_MULTI_OPS, sizeof *ops);
    const struct surplus_znode *list = import->surplus.list;
    size_t left = import->surplus.count, most = LIMIT_MULTI_OPS;
    int code = EXIT_DONE;
    while (left > 0 && code == EXIT_DONE) {
        struct result result;
        size_t count = 0;
        for (size_t bytes = 0; count < left && count < most && bytes < LIMIT_REQUEST_BYTES / 2; count++) {
            ops[count] = deletion_of(list[left - 1 - count].path);
            bytes += ops[count].delete.at.path.len + AROUND_BYTES;
        }
        client_call(import->tool->client, &(struct request){.kind = OP_MULTI, .multi = {ops, count}}, &result);
        const size_t failed = result.failed < count ? result.failed : 0;
        most = LIMIT_MULTI_OPS;
        if (result.code == ERR_OK)
            left -= count;
        else if (result.code != ERR_NO_NODE)
            code = fail("%s: %s; %zu znodes were deleted before this error", list[left - 1 - failed].path,
                        error_text(result.code), import->surplus.count - left);
        else if (failed == 0)
            left--;
        else
            most = failed;
    }
    free(ops);
    return code;
}

static int delete_one(struct import *import, const struct zk_znode *znode)
{
    struct result result;
    char *path = mem_format("%s%s", import->below, znode->path);
    const struct request request = deletion_of(path);
    tool_submit(import->tool, &request, &result);
    free(path);
    import->deleted += result.code == ERR_OK;
    return result.code == ERR_OK || result.code == ERR_NO_NODE ? EXIT_DONE
                                                               : fail_at(import, znode, error_text(result.code));
}

/* Deletes the znodes that have left the source, children first. A znode that an ephemeral has replaced is deleted too,
 * because ephemerals are not imported. */
static int send_deletions(struct import *import)
{
    int code = EXIT_DONE;
    struct zk_znode *znode = zk_first_leaf(zk_tree_next(&import->tree, NULL)), *next;
    for (; znode->parent != NULL && code == EXIT_DONE; znode = next) {
        next = znode->next != NULL ? zk_first_leaf(znode->next) : znode->parent;
        const bool is_own = !zk_znode_is_ephemeral(znode) && zk_is_left_out(znode); /* below /zookeeper */
        if (!is_own && (znode->fate == ZK_GONE || (znode->fate == ZK_CHANGED && zk_znode_is_ephemeral(znode))))
            code = delete_one(import, znode);
        if (znode->fate == ZK_GONE)
            zk_tree_remove(&import->tree, znode);
    }
    return code;
}

/* Fails if the source is a replica of the destination ensemble. Each pass would then find the output of the previous
 * pass, and the import would never end. */
static int check_elsewhere(const struct import *import)
{
    struct node_stat made;
    const char *chroot = zk_chroot_of(import->source);
    if (!bytes_begin_with(bytes_of_text(import->below), chroot))
        return EXIT_DONE;
    const char *path = import->below + strlen(chroot);
    const struct zk_znode *found = zk_tree_find(&import->tree, (struct jute_bytes){path, (int32_t)strlen(path)});
    if (found == NULL || found->fate == ZK_SAME ||
        ask_stat(import->tool, where_of(destination_of(import)), &made) != ERR_OK ||
        made.czxid != (uint64_t)found->czxid || made.mzxid != (uint64_t)found->mzxid)
        return EXIT_DONE;
    if (found->fate != ZK_NEW)
        return fail("%s belongs to the ensemble that it is copied to", import->source);
    return fail("%s belongs to the ensemble that it is copied to: remove %s", import->source, import->below);
}

/* Repeats the passes until the old ensemble's clients have stopped writing. */
static int import_follow(struct import *import)
{
    for (;;) {
        struct zk_znode *znode = NULL;
        while ((znode = zk_tree_next(&import->tree, znode)) != NULL)
            znode->fate = ZK_SAME;
        int code = read_source(import);
        if (code == EXIT_DONE)
            code = check_elsewhere(import);
        if (code == EXIT_DONE)
            code = import_check_tree(&import->check, &import->tree);
        import->deleted = 0;
        if (code == EXIT_DONE)
            code = send_deletions(import);
        if (code == EXIT_DONE)
            code = send_changes(import, false);
        if (code != EXIT_DONE || import->sent + import->deleted == 0)
            return code;
        fprintf(stderr,
                "pactctl: %" PRIu64 " znodes were changed and %" PRIu64
                " deleted meanwhile; reading the source again\n",
                import->sent, import->deleted);
    }
}

/* --- the command --- */

static int play_deletions(const struct surplus *surplus, struct trial *trial)
{
    int code = ERR_OK;
    for (size_t i = surplus->count; i-- > 0 && code == ERR_OK;) {
        const struct request request = deletion_of(surplus->list[i].path);
        struct node_stat stat;
        if (trial_stat(trial, request.delete.at, &stat) != ERR_NO_NODE)
            code = trial_take(trial, surplus->list[i].path, &request);
    }
    return code;
}

/* Plays the requests of the first pass in the trial. import_check_tree has verified that each of them can be built. */
static int play_znodes(void *arg, struct trial *trial)
{
    const struct import *import = arg;
    const struct zk_znode *znode = NULL;
    int code = import->existing == EXISTING_REPLACED_OR_DELETED ? play_deletions(&import->surplus, trial) : ERR_OK;
    while (code == ERR_OK && (znode = zk_tree_next(&import->tree, znode)) != NULL) {
        struct request request;
        char *path;
        if (znode->fate == ZK_GONE || zk_is_left_out(znode) ||
            zk_restore_below(znode, import->below, import->existing != EXISTING_REFUSED, &path, &request) != NULL)
            continue;
        code = trial_take(trial, *path != '\0' ? path : "/", &request);
        zk_restore_free(&request);
        free(path);
    }
    return code;
}

static bool touches_top_name(const void *arg, const char *name)
{
    const struct import *import = arg;
    if (import->existing == EXISTING_REPLACED_OR_DELETED)
        return true;
    char *path = mem_format("/%s", name), room[LIMIT_NAME_BYTES];
    const struct zk_znode *znode = zk_tree_find(&import->tree, (struct jute_bytes){path, (int32_t)strlen(path)});
    free(path);
    if (znode == NULL && short_name_has_form(bytes_of_text(name)))
        for (znode = zk_tree_next(&import->tree, NULL)->children; znode != NULL; znode = znode->next)
            if (bytes_are(short_name(bytes_of_text(znode->path + 1), false, room), name))
                break;
    return znode != NULL && !zk_is_left_out(znode);
}

/* Without -f, no imported name may exist at the destination. With -f, the trial must succeed before anything is
 * replaced. */
static int check_place(struct import *import)
{
    struct trial_plan plan = {.path = destination_of(import), .play = play_znodes, .arg = import};
    struct import_copy copy = {0};
    int code = trial_look(import->tool, &plan, touches_top_name);
    if (code == EXIT_DONE && plan.names.count > 0 && import->existing == EXISTING_REFUSED)
        code = fail("%s/%s: it is here already; -f replaces znodes that a ZooKeeper client or an import created",
                    import->below, *plan.names.list);
    if (code == EXIT_DONE)
        code = trial_run(import->tool, &plan, &copy);
    copy_free(&copy);
    free_paths(&plan.names);
    return code;
}

/* Clients remember the last zxid they saw; a new ensemble must go on above it. */
static uint64_t epoch_needed(const struct import *import)
{
    return ((uint64_t)import->tree.zxid >> 32) + 1;
}

static void warn_of_epoch(const struct import *import)
{
    const struct state *state = client_lock(import->tool->client);
    const uint64_t epoch = state_zxid(state) >> 32;
    client_unlock(import->tool->client);
    if (epoch < epoch_needed(import))
        fprintf(stderr,
                "pactctl: the old ensemble is in epoch %" PRIu64 " and this one in epoch %" PRIu64
                "; programs that compare zxids need an ensemble that was founded with pactd --first-epoch %" PRIu64
                "\n",
                epoch_needed(import) - 1, epoch, epoch_needed(import));
}

static void print_summary(const struct import *import)
{
    const struct import_check *check = &import->check;
    if (!import->tool->json) {
        printf("%" PRIu64 " znodes, %" PRIu64 " ephemerals left out, last transaction 0x%" PRIx64
               "; a new ensemble: pactd --first-epoch %" PRIu64 "\n",
               check->znodes, check->left_out, (uint64_t)import->tree.zxid, epoch_needed(import));
        if (import->existing == EXISTING_REPLACED_OR_DELETED && !import->only_look)
            printf("%zu znodes were deleted\n", import->surplus.count);
        return;
    }
    json_t *object = json_pack("{s:I,s:I,s:I,s:I}", "znodes", (json_int_t)check->znodes, "ephemerals_left_out",
                               (json_int_t)check->left_out, "zxid", (json_int_t)import->tree.zxid, "first_epoch",
                               (json_int_t)epoch_needed(import));
    if (check->errors + check->warnings > 0) {
        json_object_set_new(object, "errors", json_integer((json_int_t)check->errors));
        json_object_set_new(object, "warnings", json_integer((json_int_t)check->warnings));
    }
    if (import->surplus.count > 0)
        json_object_set_new(object, "surplus", json_integer((json_int_t)import->surplus.count));
    json_print(object);
}

/* Says what the import leaves behind or destroys, and whether the destination can take the import. */
static int inspect_destination(struct import *import)
{
    import->surplus =
        (struct surplus){.source = &import->tree, .below = import->below, .knows_lifetimes = !import->is_live};
    int code = connect_without_tree(import->tool, FOR_WRITES, NULL);
    if (code == EXIT_DONE && import->existing != EXISTING_REFUSED)
        code = surplus_find(import->tool, &import->surplus);
    if (code == EXIT_DONE && (import->existing == EXISTING_REPLACED || import->only_look))
        surplus_report(&import->surplus, import->only_look);
    if (code == EXIT_DONE)
        code = check_place(import);
    if (code == EXIT_DONE && import->existing == EXISTING_REPLACED_OR_DELETED)
        surplus_warn_of_losses(import->tool, &import->surplus);
    return code;
}

static int import_send(struct import *import)
{
    int code = inspect_destination(import);
    if (code != EXIT_DONE)
        return code;
    warn_of_epoch(import);
    if (import->existing == EXISTING_REPLACED_OR_DELETED)
        code = delete_surplus(import);
    if (code == EXIT_DONE)
        code = send_changes(import, true);
    return code == EXIT_DONE && import->is_live ? import_follow(import) : code;
}

static int import_run(struct import *import)
{
    import->check = (struct import_check){.tool = import->tool, .below = import->below, .lists_all = import->only_look};
    int code = read_auth(import);
    if (code == EXIT_DONE)
        code = read_source(import);
    if (code != EXIT_DONE)
        return code;
    code = import_check_tree(&import->check, &import->tree);
    if (code != EXIT_DONE)
        fail("%" PRIu64 " of the znodes cannot be imported; nothing was changed", import->check.errors);
    else if (!import->only_look)
        code = import_send(import);
    else if (import->existing == EXISTING_REPLACED_OR_DELETED)
        code = inspect_destination(import);
    if (code == EXIT_DONE || import->only_look)
        print_summary(import);
    return code;
}

/* The source is HOST:PORT only if no directory or snapshot has that name. */
static bool is_server(const char *source)
{
    struct stat stat_of;
    return stat(source, &stat_of) != 0 && source[strcspn(source, ":/")] == ':';
}

/* "/a/" → "/a", and "/" → "". */
static const char *without_end(char *path)
{
    for (size_t len = strlen(path); len > 0 && path[len - 1] == '/'; len--)
        path[len - 1] = '\0';
    return path;
}

static struct import parsed = {.below = ""};
static bool replaces, deletes;

const struct option_row import_options[] = {
    {"-f", OPTION_FLAG(replaces), "replace existing znodes"},
    {"--delete", OPTION_FLAG(deletes), "also delete the znodes below PATH that the ZooKeeper lacks"},
    {"-n", OPTION_FLAG(parsed.only_look), "change nothing; report what SOURCE contains, and all that would not work"},
    {"-l", OPTION_TEXT(parsed.log_directory, "DIR", "the directory of ZooKeeper's logs"),
     "read ZooKeeper's transaction logs from DIR, its dataLogDir"},
    {"-a", OPTION_TEXT(parsed.auth_file, "FILE", "a file with the credentials for ZooKeeper"),
     "authenticate to ZooKeeper with the first line of FILE"},
    {0},
};

int command_import(struct tool *tool, char **words)
{
    struct import import = parsed;
    import.tool = tool;
    import.existing = deletes ? EXISTING_REPLACED_OR_DELETED : replaces ? EXISTING_REPLACED : EXISTING_REFUSED;
    import.source = words[0];
    import.is_live = is_server(import.source);
    if (import.is_live) /* With this default, the clients keep their chroot. */
        import.below = zk_chroot_of(without_end(words[0]));
    if (words[1] != NULL)
        import.below = without_end(words[1]);
    if (import.below[0] != '\0' && (import.below[0] != '/' || check_path(import.below) != EXIT_DONE))
        return usage("%s is no absolute path", import.below);
    const bool is_tar = import.auth_file == NULL && import_is_tar(import.source);
    if (import.log_directory != NULL && (is_tar || import.is_live))
        return usage("-l needs a ZooKeeper's data directory or snapshot as SOURCE");
    if (is_tar && import.existing == EXISTING_REPLACED_OR_DELETED)
        return usage("--delete needs a ZooKeeper as SOURCE; -f replaces each name of an archive with all below it");
    if (is_tar)
        return import_tar(tool, &(struct tar_import){import.source, import.below, import.existing == EXISTING_REPLACED,
                                                     import.only_look});
    const int code = import_run(&import);
    surplus_free(&import.surplus);
    zk_tree_free(&import.tree);
    zk_files_free(&import.files);
    return code;
}
