/* queue-lock, shared-lock, semaphore and leader-election: each waits in a line, and then runs one job. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "fs/recipes/base/quote.h"
#include "fs/recipes/follow/line.h"
#include "fs/recipes/recipes.h"

static int run_in_turn(struct line *line, char **command)
{
    if (!take_command(&command))
        return WRONG_ARGUMENTS;
    int code = line_wait(line);
    if (code == EXIT_DONE)
        code = job_run_and_leave(&(struct job){.guard.command = command}, line->place.text);
    line_close(line);
    return code;
}

int recipe_queue_lock(char **words)
{
    struct line line = {.capacity = 1};
    return take_path(&words, "DIRECTORY", &line.directory) ? run_in_turn(&line, words) : WRONG_ARGUMENTS;
}

int recipe_shared_lock(char **words)
{
    struct line line = {.capacity = 1};
    const char *role;
    if (!take_path(&words, "DIRECTORY", &line.directory) || !take_choice(&words, "read|write", &role))
        return WRONG_ARGUMENTS;
    line.role = word_is(role, "read") ? LINE_READER : LINE_WRITER;
    return run_in_turn(&line, words);
}

int recipe_semaphore(char **words)
{
    struct line line = {0};
    if (!take_path(&words, "DIRECTORY", &line.directory) || !take_count(&words, &line.capacity))
        return WRONG_ARGUMENTS;
    return run_in_turn(&line, words);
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

static int run_as_leader(const struct line *line, char **command)
{
    char token[24];
    uint64_t zxid;
    if (mounted_number(line->place.text, "user.pact.czxid", &zxid) != 0)
        return fail_as_lost(line->directory);
    snprintf(token, sizeof token, "%" PRIu64, zxid);
    return job_run_and_leave(&(struct job){.guard.command = command, .token = token}, line->place.text);
}

int recipe_leader_election(char **words)
{
    struct line line = {.capacity = 1};
    if (!take_path(&words, "DIRECTORY", &line.directory))
        return WRONG_ARGUMENTS;
    if (*words == NULL)
        return print_first_candidate(line.directory);
    if (!take_command(&words))
        return WRONG_ARGUMENTS;
    const int code = line_wait(&line) == EXIT_DONE ? run_as_leader(&line, words) : EXIT_FAILED;
    line_close(&line);
    return code;
}
