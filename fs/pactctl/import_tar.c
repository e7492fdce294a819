/* All of an archive is read and checked before anything is changed. */
#include "fs/pactctl/import_tar.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/pactctl/ask.h"
#include "fs/pactctl/tar.h"
#include "proto/memory.h"

enum { TEXT_BYTES = 8192, AROUND_BYTES = 256 /* of an encoded request, beside its path and what it carries */ };

struct tar_job {
    struct tool *tool;
    const struct tar_import *options;
    struct tar tar;
    uint64_t replaced;
    bool is_dry; /* requests are checked, not sent */

    /* What is sent together. */
    struct request ops[LIMIT_MULTI_OPS];
    const char *paths_of_ops[LIMIT_MULTI_OPS];
    size_t count, bytes;
    uint64_t sent;
};

static int fail_at(const char *path, const char *wrong)
{
    return fail("%s: %s", path, wrong);
}

/* --- sending --- */

static int send_batch(struct tar_job *job)
{
    struct result result;
    char text[TEXT_BYTES];
    if (job->count == 0)
        return EXIT_DONE;
    client_call(job->tool->client, &(struct request){.kind = OP_MULTI, .multi = {job->ops, job->count}}, &result);
    const char *path = job->paths_of_ops[result.failed < job->count ? result.failed : 0];
    const char *made = job->sent > 0 ? "; what comes before it in the archive was made" : "";
    job->sent += job->count;
    job->count = job->bytes = 0;
    if (result.code == ERR_OK)
        return EXIT_DONE;
    snprintf(text, sizeof text, "%s%s", error_text(result.code), made);
    return fail_at(path, text);
}

static int add_request(void *arg, const struct tar_znode *znode, const struct request *request, size_t bytes)
{
    struct tar_job *job = arg;
    int code = request_check(request);
    if (code != ERR_OK)
        return fail_at(znode->place, error_text(code));
    if (job->is_dry)
        return EXIT_DONE;
    bytes += AROUND_BYTES;
    if (job->count == LIMIT_MULTI_OPS || job->bytes + bytes > LIMIT_REQUEST_BYTES)
        code = send_batch(job);
    job->ops[job->count] = *request;
    job->paths_of_ops[job->count++] = znode->place;
    job->bytes += bytes;
    return code;
}

static int add_all(struct tar_job *job, bool top_is_there)
{
    const struct tar_maker maker = {top_is_there, job->options->replace, add_request, job};
    int code = tar_make(&job->tar, &maker);
    return code == EXIT_DONE && !job->is_dry ? send_batch(job) : code;
}

/* --- the archive --- */

static int read_archive(struct tar_job *job)
{
    char text[TEXT_BYTES];
    const char *source = job->options->source;
    if (!tar_read(source, &job->tar, text, sizeof text))
        return fail_at(strcmp(source, "-") == 0 ? "standard input" : source, text);
    tar_place(&job->tar, job->options->below);
    return EXIT_DONE;
}

static int look_at_top(const struct tar_job *job, const char *below, bool *is_there)
{
    struct node_stat stat;
    const int code = ask_stat(job->tool, where_of(below), &stat);
    *is_there = code == ERR_OK;
    return code == ERR_OK || code == ERR_NO_NODE ? EXIT_DONE : fail_to_ask(job->tool, below, code);
}

static int clear_names(struct tar_job *job, const struct paths *there)
{
    int code = EXIT_DONE;
    for (size_t i = 0; i < job->tar.count && code == EXIT_DONE; i++) {
        const struct tar_znode *znode = &job->tar.list[i];
        if (*znode->path == '\0' || strchr(znode->path, '/') != NULL || !has_name(there, znode->path))
            continue;
        if (!job->options->replace)
            return fail_at(znode->place, "it is here already; -f replaces it, with all that is in it");
        code = delete_tree(job->tool, znode->place, NULL);
        job->replaced++;
    }
    return code;
}

static int clear_place(struct tar_job *job, const char *below)
{
    struct paths there = {0};
    const int error = list_names(job->tool, below, NULL, &there);
    const int code = error == ERR_OK ? clear_names(job, &there) : fail_to_ask(job->tool, below, error);
    free_paths(&there);
    return code;
}

static int make_top(const struct tar_job *job, const char *below)
{
    struct result result;
    const struct op_create op = {.at = where_of(below), .kind = KIND_DIRECTORY, .mode = DIRECTORY_MODE};
    return tool_call(job->tool, &(struct request){.kind = OP_CREATE, .create = op}, below, &result);
}

static int send_archive(struct tar_job *job)
{
    const char *below = *job->options->below == '\0' ? "/" : job->options->below;
    bool top_is_there = false;
    int code = tool_write(job->tool, NULL);
    if (code == EXIT_DONE)
        code = look_at_top(job, below, &top_is_there);
    if (code == EXIT_DONE && top_is_there)
        code = clear_place(job, below);
    if (code == EXIT_DONE && !top_is_there && tar_find(&job->tar, "", 0) == NULL) {
        code = make_top(job, below);
        top_is_there = true;
    }
    job->is_dry = false;
    return code == EXIT_DONE ? add_all(job, top_is_there) : code;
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

int import_tar(struct tool *tool, const struct tar_import *import)
{
    struct tar_job *job = mem_new(sizeof *job);
    *job = (struct tar_job){.tool = tool, .options = import, .is_dry = true};
    int code = read_archive(job);
    if (code == EXIT_DONE)
        code = add_all(job, true);
    if (code == EXIT_DONE && !import->only_look)
        code = send_archive(job);
    if (code == EXIT_DONE)
        print_tar_summary(job);
    tar_free(&job->tar);
    free(job);
    return code;
}

bool import_is_tar(const char *source)
{
    enum { MAGIC_AT = 257, MAGIC_BYTES = 5 };
    char head[MAGIC_AT + MAGIC_BYTES];
    struct stat stat_of;
    const char *name = strrchr(source, '/');
    name = name == NULL ? source : name + 1;
    if (strcmp(source, "-") == 0)
        return true;
    if (stat(source, &stat_of) != 0 || S_ISDIR(stat_of.st_mode))
        return false;
    if (strstr(name, ".tar") != NULL || strstr(name, ".tgz") != NULL || S_ISFIFO(stat_of.st_mode))
        return true;
    FILE *file = fopen(source, "re");
    const size_t len = file == NULL ? 0 : fread(head, 1, sizeof head, file);
    if (file != NULL)
        fclose(file);
    return len == sizeof head && memcmp(head + MAGIC_AT, "ustar", MAGIC_BYTES) == 0;
}
