/* All of the input is read and checked, and its import is tried on a copy, before anything is changed. */
#include "fs/pactctl/archive/import_tar.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/pactctl/archive/import_trial.h"
#include "fs/pactctl/archive/kv_tree.h"
#include "fs/pactctl/archive/losses.h"
#include "fs/pactctl/tar/tar.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/explain.h"
#include "proto/base/memory.h"
#include "proto/os/stderr_line.h"
#include "replica/state/apply/apply.h"

enum {
    TEXT_BYTES = 8192,
    AROUND_BYTES = 256, /* The allowance for an encoded request without its path and payload. */
    ATTEMPTS = 5,       /* The import is retried if other clients change what it must delete. */
    TRY_AGAIN = -1      /* Returned instead of an exit code when they have done so. */
};

struct tar_job {
    struct tool *tool;
    const struct tar_import *options;
    const char *path; /* The destination. */
    bool has_keys;    /* The input is an export of etcd or Consul, so `tar` stays empty. */
    struct tar tar;
    struct kv_export exported;
    struct kv_tree kv;
    struct tar_maker maker; /* Only its settings are used, not its callbacks. */
    uint64_t replaced;
    bool has_fitted; /* A trial has succeeded. */

    /* The requests of one transaction. */
    struct request ops[LIMIT_MULTI_OPS];
    const char *paths_of_ops[LIMIT_MULTI_OPS];
    size_t count, bytes;
    uint64_t sent;
    struct progress progress;
    bool has_changed; /* The replicas have carried out a transaction. */
};

static int make_requests(struct tar_job *job, const struct tar_maker *maker)
{
    return job->has_keys ? kv_tree_make(&job->kv, maker) : tar_make(&job->tar, maker);
}

/* --- sending --- */

/* Deletions come before all else, so after a failed one the import can begin again. */
static int send_batch(struct tar_job *job)
{
    struct result result;
    if (job->count == 0)
        return EXIT_DONE;
    job->progress.what = "importing, operations";
    progress_show(&job->progress, job->sent += job->count, 0);
    client_call(job->tool->client, &(struct request){.kind = OP_MULTI, .multi = {job->ops, job->count}}, &result);
    progress_end(&job->progress);
    const size_t failed = result.failed < job->count ? result.failed : 0;
    job->count = job->bytes = 0;
    job->has_changed |= result.code == ERR_OK;
    if (result.code == ERR_OK)
        return EXIT_DONE;
    if (job->ops[failed].kind == OP_DELETE && (result.code == ERR_NO_NODE || result.code == ERR_NOT_EMPTY))
        return TRY_AGAIN;
    return fail("%s: %s", job->paths_of_ops[failed],
                explain_change(job->tool, where_of(job->paths_of_ops[failed]), result.code));
}

static int add_request(void *arg, const char *place, const struct request *request, size_t bytes)
{
    struct tar_job *job = arg;
    bytes += AROUND_BYTES;
    const int code = job->count == LIMIT_MULTI_OPS || job->bytes + bytes > LIMIT_REQUEST_BYTES ? send_batch(job) : 0;
    if (code != EXIT_DONE)
        return code;
    job->ops[job->count] = *request;
    job->paths_of_ops[job->count++] = place;
    job->bytes += bytes;
    return EXIT_DONE;
}

static int find_on_replicas(void *arg, const char *place, struct where at, uint64_t *id)
{
    struct tar_job *job = arg;
    struct node_stat stat;
    const int code = send_batch(job);
    if (code != EXIT_DONE)
        return code;
    const int error = ask_stat(job->tool, at, &stat);
    *id = stat.id;
    return error == ERR_OK ? EXIT_DONE : fail_to_ask(job->tool, place, error);
}

/* The deletions share their last transaction with the first creations, so a small import is atomic. */
static int send_all(struct tar_job *job, const struct import_copy *copy)
{
    struct tar_maker maker = job->maker;
    int code = EXIT_DONE;
    for (size_t i = job->has_keys ? 0 : copy->count; i-- > 0 && code == EXIT_DONE;) {
        const struct where at = {copy->names[i].parent, bytes_of_text(copy->names[i].name)};
        const struct request request = {
            .kind = OP_DELETE, .delete = {.at = at, .version = NO_VERSION_CHECK, .expect_id = copy->names[i].stat.id}};
        code = add_request(job, job->path, &request, at.path.len);
    }
    maker.take = add_request;
    maker.find = find_on_replicas;
    maker.arg = job;
    if (code == EXIT_DONE)
        code = make_requests(job, &maker);
    return code == EXIT_DONE ? send_batch(job) : code;
}

/* --- the trial --- */

static int take_in_trial(void *arg, const char *place, const struct request *request, size_t bytes)
{
    (void)bytes;
    return trial_take(arg, place, request);
}

static int find_in_trial(void *arg, const char *place, struct where at, uint64_t *id)
{
    struct node_stat stat = {0};
    (void)place;
    const int code = trial_stat(arg, at, &stat);
    *id = stat.id;
    return code;
}

/* A retry plays only the deletions, so that other clients have little time to change the names again. */
static int play_archive(void *arg, struct trial *trial)
{
    struct tar_job *job = arg;
    struct tar_maker maker = job->maker;
    maker.take = take_in_trial;
    maker.find = find_in_trial;
    maker.arg = trial;
    if (job->has_keys)
        kv_tree_merge(&job->kv, trial, job->options->replace);
    return job->has_fitted ? ERR_OK : make_requests(job, &maker);
}

static bool is_in_archive(const void *arg, const char *name)
{
    const struct tar_job *job = arg;
    return job->has_keys ? kv_tree_has_name(&job->kv, name) : tar_find(&job->tar, name, strlen(name)) != NULL;
}

static void warn_of_losses(const struct tar_job *job, const struct import_copy *copy)
{
    uint64_t *ids = mem_array(copy->count + 1, sizeof *ids);
    for (size_t i = 0; i < copy->count; i++)
        ids[i] = copy->names[i].stat.id;
    if (losses_warn(job->tool, ids, copy->count) > 0)
        fail("note: pactctl apply and pactctl revert keep grants and locks");
    free(ids);
}

static int try_and_send(struct tar_job *job)
{
    struct trial_plan plan = {.path = job->path, .deletes = !job->has_keys, .play = play_archive, .arg = job};
    struct import_copy copy = {0};
    int code = trial_look(job->tool, &plan, is_in_archive);
    job->maker = (struct tar_maker){.top_is_there = plan.has_top,
                                    .replace = job->options->replace,
                                    .top_max_bytes = plan.top.max_bytes,
                                    .top_max_nodes = plan.top.max_nodes};
    if (!job->has_changed)
        job->replaced = plan.names.count;
    if (code == EXIT_DONE && plan.deletes && plan.names.count > 0 && !job->options->replace)
        code = fail("%s/%s: it is here already; -f replaces it, with all that is in it", job->options->below,
                    *plan.names.list);
    if (code == EXIT_DONE)
        code = trial_run(job->tool, &plan, &copy);
    if (job->kv.needs_replace)
        fail("some keys are here already; -f replaces their values");
    if (code == EXIT_DONE && plan.deletes && !job->has_fitted)
        warn_of_losses(job, &copy);
    job->has_fitted = code == EXIT_DONE;
    state_free(copy.state); /* It is as large as the archive, and only the names are still needed. */
    copy.state = NULL;
    if (code == EXIT_DONE)
        code = send_all(job, &copy);
    copy_free(&copy);
    free_paths(&plan.names);
    return code;
}

static int send_archive(struct tar_job *job)
{
    int code = connect_without_tree(job->tool, FOR_WRITES, NULL);
    if (code != EXIT_DONE)
        return code;
    code = TRY_AGAIN;
    for (int attempt = 0; attempt < ATTEMPTS && code == TRY_AGAIN; attempt++)
        code = try_and_send(job);
    if (code == TRY_AGAIN)
        code = fail("%s: others keep changing what is to be replaced", job->path);
    if (code != EXIT_DONE && job->has_changed)
        fail("%s: a part of the import was carried out before that; import -f does all of it again", job->path);
    return code;
}

/* --- the archive --- */

static int check_request(void *arg, const char *place, const struct request *request, size_t bytes)
{
    const int code = request_check(request);
    (void)arg;
    (void)bytes;
    return code == ERR_OK ? EXIT_DONE : fail("%s: %s", place, error_text(code));
}

static int find_any_id(void *arg, const char *place, struct where at, uint64_t *id)
{
    (void)arg;
    (void)place;
    *id = at.id;
    return EXIT_DONE;
}

static bool has_name_of_json(const char *path)
{
    const char *name = strrchr(path, '/');
    return strstr(name != NULL ? name : path, ".json") != NULL;
}

static bool read_input(struct tar_job *job, struct tar_input *input, char text[TEXT_BYTES])
{
    if (tar_input_peek(input, text, 1) == 0 && tar_input_error(input) == NULL) {
        snprintf(text, TEXT_BYTES, "it is empty");
        return false;
    }
    job->has_keys = kv_export_is_in(input) || (has_name_of_json(job->options->source) && !tar_input_is_archive(input));
    return job->has_keys ? kv_export_read(input, &job->exported, text, TEXT_BYTES)
                         : tar_read(input, &job->tar, text, TEXT_BYTES);
}

/* Reads and checks the input. This needs no replica, and it is all that -n does. */
static int read_archive(struct tar_job *job)
{
    char text[TEXT_BYTES];
    const char *source = job->options->source;
    struct tar_input *input = tar_input_open(source);
    const bool is_read = read_input(job, input, text);
    tar_input_close(input);
    if (!is_read)
        return fail("%s: %s", strcmp(source, "-") == 0 ? "standard input" : source, text);
    if (job->has_keys)
        kv_tree_build(&job->kv, &job->exported, job->options->below);
    else
        tar_place(&job->tar, job->options->below);
    return make_requests(
        job, &(struct tar_maker){
                 .top_is_there = true, .replace = job->options->replace, .take = check_request, .find = find_any_id});
}

static void warn_of_hidden_digests(const struct tar *tar)
{
    for (size_t i = 0; i < tar->count; i++)
        if (tar_lacks_digests(&tar->list[i])) {
            stderr_line("pactctl", "%s: the archive lacks the digests of its ACL list, so those users are locked out",
                        tar->list[i].place);
            return;
        }
}

static void print_tar_summary(const struct tar_job *job)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < job->tar.count; i++)
        bytes += job->tar.list[i].data.len;
    if (job->tool->json)
        json_print(json_pack("{s:I,s:I,s:I}", "znodes", (json_int_t)job->tar.count, "bytes", (json_int_t)bytes,
                             "replaced", (json_int_t)job->replaced));
    else
        printf("%zu znodes with %" PRIu64 " bytes, %" PRIu64 " names were replaced\n", job->tar.count, bytes,
               job->replaced);
}

/* Returns the exit code. */
static int print_kv_summary(const struct tar_job *job)
{
    const struct kv_tree *kv = &job->kv;
    if (job->tool->json)
        json_print(json_pack("{s:I,s:I,s:I,s:I}", "keys", (json_int_t)kv->keys, "bytes", (json_int_t)kv->bytes,
                             "leased_left_out", (json_int_t)kv->leased, "errors", (json_int_t)kv->errors));
    else
        printf("%" PRIu64 " keys with %" PRIu64 " bytes, %" PRIu64 " leased keys left out, %" PRIu64 " errors\n",
               kv->keys, kv->bytes, kv->leased, kv->errors);
    return kv->errors == 0 ? EXIT_DONE : EXIT_FAILED;
}

int import_tar(struct tool *tool, const struct tar_import *import)
{
    struct tar_job *job = mem_new(sizeof *job);
    job->tool = tool;
    job->options = import;
    job->path = *import->below == '\0' ? "/" : import->below;
    int code = read_archive(job);
    if (code == EXIT_DONE && !import->only_look)
        code = send_archive(job);
    if (code == EXIT_DONE && job->has_keys) {
        code = print_kv_summary(job);
    } else if (code == EXIT_DONE) {
        warn_of_hidden_digests(&job->tar);
        print_tar_summary(job);
    }
    kv_tree_free(&job->kv);
    kv_export_free(&job->exported);
    tar_free(&job->tar);
    free(job);
    return code;
}

static bool has_known_content(const char *path)
{
    struct tar_input *input = tar_input_open(path);
    const bool is_known = tar_input_is_archive(input) || kv_export_is_in(input);
    tar_input_close(input);
    return is_known;
}

/* The file's name is considered too, so that a damaged archive is not reported as a damaged ZooKeeper snapshot. */
bool import_is_tar(const char *source)
{
    struct stat stat_of;
    const char *name = strrchr(source, '/');
    name = name == NULL ? source : name + 1;
    if (strcmp(source, "-") == 0)
        return true;
    if (stat(source, &stat_of) != 0 || S_ISDIR(stat_of.st_mode))
        return false;
    return !S_ISREG(stat_of.st_mode) || strstr(name, ".tar") != NULL || strstr(name, ".tgz") != NULL ||
           has_name_of_json(source) || has_known_content(source);
}
