/* queue-lock, shared-lock, semaphore and leader-election: each waits in a line, and then runs one job. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "fs/recipes/base/quote.h"
#include "fs/recipes/follow/line.h"
#include "fs/recipes/recipes.h"

/* Takes "[-o] DIRECTORY". */
static bool take_lock_directory(char ***words, struct line *line, struct job *job)
{
    job->guard.leaves_orphans = take_optional(words, "-o");
    return take_path(words, "DIRECTORY", &line->directory);
}

static int run_in_turn(struct line *line, struct job *job, char **command)
{
    if (!take_command(&command))
        return WRONG_ARGUMENTS;
    job->guard.command = command;
    int code = line_wait(line);
    if (code == EXIT_DONE)
        code = job_run_and_leave(job, line->place.text);
    line_close(line);
    return code;
}

int recipe_queue_lock(char **words)
{
    struct job job = {0};
    struct line line = {.capacity = 1};
    return take_lock_directory(&words, &line, &job) ? run_in_turn(&line, &job, words) : WRONG_ARGUMENTS;
}

int recipe_shared_lock(char **words)
{
    struct job job = {0};
    struct line line = {.capacity = 1};
    const char *role;
    if (!take_lock_directory(&words, &line, &job) || !take_choice(&words, "read|write", &role))
        return WRONG_ARGUMENTS;
    line.role = word_is(role, "read") ? LINE_READER : LINE_WRITER;
    return run_in_turn(&line, &job, words);
}

int recipe_semaphore(char **words)
{
    struct job job = {0};
    struct line line = {0};
    if (!take_lock_directory(&words, &line, &job) || !take_count(&words, &line.capacity))
        return WRONG_ARGUMENTS;
    return run_in_turn(&line, &job, words);
}

static int print_first_candidate(const char *directory)
{
    struct name_set candidates = {0};
    if (require_mount(directory) != EXIT_DONE)
        return EXIT_FAILED;
    const int error = name_set_list(&candidates, directory, is_place_name);
    if (candidates.count == 0)
        return error == 0 || error == ENOENT ? fail("nobody leads") : fail_on(directory, error);
    char *name = quote_word(name_set_at(&candidates, 0));
    puts(name);
    free(name);
    name_set_clear(&candidates);
    return EXIT_DONE;
}

static int run_as_leader(const struct line *line, struct job job)
{
    char token[24];
    uint64_t zxid;
    if (mounted_number(line->place.text, "user.pact.czxid", &zxid) != 0)
        return fail_as_lost(line->directory);
    snprintf(token, sizeof token, "%" PRIu64, zxid);
    job.token = token;
    return job_run_and_leave(&job, line->place.text);
}

int recipe_leader_election(char **words)
{
    struct job job = {0};
    struct line line = {.capacity = 1};
    if (!take_lock_directory(&words, &line, &job))
        return WRONG_ARGUMENTS;
    if (*words == NULL && !job.guard.leaves_orphans)
        return print_first_candidate(line.directory);
    if (!take_command(&words))
        return WRONG_ARGUMENTS;
    job.guard.command = words;
    const int code = line_wait(&line) == EXIT_DONE ? run_as_leader(&line, job) : EXIT_FAILED;
    line_close(&line);
    return code;
}
