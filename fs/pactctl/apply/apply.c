/* apply and revert: give a subtree the content of a local directory, of its own past, or of a backup. */
#include "fs/pactctl/apply/apply.h"

#include <getopt.h>
#include <inttypes.h>

#include "fs/pactctl/apply/directory.h"
#include "fs/pactctl/apply/plan.h"
#include "fs/pactctl/archive/losses.h"
#include "fs/pactctl/archive/subtree.h"
#include "fs/pactctl/tool/ask.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/long_names.h"
#include "proto/base/memory.h"

struct apply_job {
    struct tool *tool;
    const char *directory, *when, *backup; /* One of these is the source. */
    bool deletes;
    struct plan_sending sending;
    char *path; /* "/" or "/a/b" */
    struct tar wanted;
    struct subtree present;
    struct plan plan;
};

static int read_wanted(struct apply_job *job)
{
    if (job->directory != NULL)
        return directory_read(job->directory, &job->wanted);
    struct subtree source = {
        .path = job->path, .when = job->when, .backup = job->backup, .may_be_missing = job->backup == NULL};
    char text[PATH_MAX];
    int code = subtree_load(job->tool, &source);
    struct node_stat stat = {0};
    if (source.top != NULL)
        node_stat(source.top, &stat);
    if (code == EXIT_DONE && stat.ephemeral_owner != 0)
        code = fail("%s was ephemeral, and cannot come back without its session", job->path);
    if (code == EXIT_DONE && source.top != NULL && !tar_of_tree(source.top, &job->wanted, text, sizeof text))
        code = fail("%s", text);
    state_free(source.state);
    return code;
}

static int check_place_of_top(struct apply_job *job)
{
    struct node_stat stat;
    if (job->present.top != NULL) {
        node_stat(job->present.top, &stat);
        return job->directory != NULL && stat.kind != KIND_DIRECTORY
                   ? fail("%s: %s", job->path, error_text(ERR_NOT_DIR))
                   : EXIT_DONE;
    }
    if (job->wanted.count == 0)
        fail("warning: %s does not exist, and did not exist then", job->path);
    else if (ask_stat(job->tool, parent_of(where_of(job->path)), &stat) == ERR_NO_NODE)
        return fail("%s: the directory above does not exist; pactctl mkdir -p creates it", job->path);
    return EXIT_DONE;
}

static int check_losses(const struct apply_job *job)
{
    uint64_t *ids = mem_array(job->plan.count + 1, sizeof *ids);
    size_t count = 0;
    for (struct node_stat stat; count < job->plan.count && job->plan.items[count].action == PLAN_DELETE; count++) {
        node_stat(job->plan.items[count].present, &stat);
        ids[count] = stat.id;
    }
    const size_t losses = losses_warn(job->tool, ids, count);
    free(ids);
    return losses == 0 || job->sending.force ? EXIT_DONE
                                             : fail("ending a grant or a held lock needs --force; nothing was changed");
}

/* Appends an option with its value, unless the value is NULL. Takes over the command. */
static char *with_option(char *command, const char *option, const char *value)
{
    if (value == NULL)
        return command;
    char *word = quote_for_shell(value), *longer = mem_format("%s %s %s", command, option, word);
    free(word);
    free(command);
    return longer;
}

/* The command must reach the same cluster. The caller frees it. */
static char *undo_command(const struct apply_job *job, const struct tool *given)
{
    char *command = with_option(with_option(mem_text("pactctl"), "-s", given->servers), "-k", given->key_path);
    char *revert =
        mem_format("revert %s--to 0x%" PRIx64, job->sending.in_steps ? "--steps " : "", job->sending.first_zxid - 1);
    command = with_option(command, "--config-dir",
                          strcmp(given->config_dir, DEFAULT_CONFIG_DIR) != 0 ? given->config_dir : NULL);
    command = with_option(command, revert, job->path);
    free(revert);
    return command;
}

static int print_outcome(const struct apply_job *job, const char *undo)
{
    const struct plan_sending *sending = &job->sending;
    json_t *list = job->tool->json ? json_array() : NULL;
    const int code = plan_print(&job->plan, sending->only_checks, list);
    if (code == EXIT_DONE && list != NULL)
        json_print(json_pack("{s:o,s:O,s:I,s:o?,s:o?}", "path", json_text(job->path, strlen(job->path)), "changes",
                             list, "transactions", (json_int_t)sending->transactions, "zxid",
                             undo != NULL ? json_integer((json_int_t)sending->last_zxid) : NULL, "undo",
                             undo != NULL ? json_text(undo, strlen(undo)) : NULL));
    else if (code == EXIT_DONE && undo != NULL)
        printf("Done at zxid 0x%" PRIx64 ". To undo the change, run:\n%s\n", sending->last_zxid, undo);
    else if (job->plan.count == 0)
        puts("Nothing differs.");
    json_decref(list);
    fflush(stdout);
    return code;
}

static int make_job_plan(struct apply_job *job)
{
    job->present = (struct subtree){.path = job->path, .may_be_missing = true};
    int code = read_wanted(job);
    if (code == EXIT_DONE)
        code = subtree_load(job->tool, &job->present);
    if (code == EXIT_DONE)
        code = connect_without_tree(job->tool, job->sending.only_checks ? FOR_QUERIES : FOR_WRITES, NULL);
    if (code == EXIT_DONE && !job->sending.only_checks) {
        code = need_version(client_lock(job->tool->client), STATE_VERSION_DELETE_UNUSED);
        client_unlock(job->tool->client);
    }
    if (code == EXIT_DONE)
        code = check_place_of_top(job);
    if (code != EXIT_DONE)
        return code;
    tar_place(&job->wanted, job->path[1] != '\0' ? job->path : "");
    const struct plan_sides sides = {job->path, job->present.state, job->present.top, &job->wanted, job->deletes};
    return plan_make(&sides, &job->plan);
}

/* With -n, the plan is shown even if the command would refuse it. */
static int carry_out_job(struct apply_job *job)
{
    const struct tool given = *job->tool;
    int code = make_job_plan(job);
    if (code == EXIT_DONE && job->sending.only_checks)
        code = print_outcome(job, NULL);
    if (code == EXIT_DONE)
        code = check_losses(job);
    if (code == EXIT_DONE)
        code = plan_send(job->tool, &job->plan, &job->sending);
    char *undo = job->sending.transactions > 0 ? undo_command(job, &given) : NULL;
    if (code == EXIT_DONE && !job->sending.only_checks)
        code = print_outcome(job, undo);
    else if (undo != NULL)
        fail("repeat the command to finish, or undo the steps with %s", undo);
    free(undo);
    return code;
}

static int run_apply_job(struct apply_job *job, const char *path)
{
    int code = check_path(path);
    if (code != EXIT_DONE)
        return code;
    struct where at = where_of(path);
    char *room = shorten_where(&at);
    job->path = mem_format("/%.*s", (int)at.path.len, (const char *)at.path.at);
    free(room);
    code = strcmp(strrchr(job->path, '/'), "/.pact") == 0 ? usage("the name .pact is reserved") : carry_out_job(job);
    plan_free(&job->plan);
    state_free(job->present.state);
    tar_free(&job->wanted);
    free(job->path);
    return code;
}

static int parse_apply_options(struct apply_job *job, int count, char **words)
{
    static const struct option options[] = {
        {"delete", no_argument, NULL, 'd'},   {"force", no_argument, NULL, 'f'},      {"steps", no_argument, NULL, 's'},
        {"to", required_argument, NULL, 't'}, {"from", required_argument, NULL, 'b'}, {0}};
    for (int c; (c = option_next(count, words, "+n", options)) != -1;) {
        if (c == '?')
            return usage_if(option_refusal(words[0]));
        job->deletes |= c == 'd';
        job->sending.force |= c == 'f';
        job->sending.in_steps |= c == 's';
        job->sending.only_checks |= c == 'n';
        job->when = c == 't' ? optarg : job->when;
        job->backup = c == 'b' ? optarg : job->backup;
    }
    return EXIT_DONE;
}

int command_apply(struct tool *tool, int count, char **words)
{
    struct apply_job job = {.tool = tool};
    if (parse_apply_options(&job, count, words) != EXIT_DONE)
        return EXIT_USAGE;
    if (count - optind != 2 || *words[optind] == '\0' || job.when != NULL || job.backup != NULL)
        return usage("apply takes a local directory and a path; see pactctl help apply");
    job.directory = words[optind];
    return run_apply_job(&job, words[optind + 1]);
}

int command_revert(struct tool *tool, int count, char **words)
{
    struct apply_job job = {.tool = tool, .deletes = true};
    if (parse_apply_options(&job, count, words) != EXIT_DONE)
        return EXIT_USAGE;
    if (count - optind != 1 || (job.when == NULL) == (job.backup == NULL))
        return usage("revert takes either --to WHEN or --from BACKUP, and a path");
    return run_apply_job(&job, words[optind]);
}
