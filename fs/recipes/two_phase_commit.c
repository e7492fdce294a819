/* two-phase-commit: the decision is a symlink, because only one process can create it, and nobody sees half of it. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "fs/recipes/base/name_set.h"
#include "fs/recipes/base/place.h"
#include "fs/recipes/follow/follow.h"
#include "fs/recipes/recipes.h"

struct ballot {
    struct follow follow;
    struct pathname votes, link, decision;
    size_t count; /* The number of participants for the coordinator, and 0 for a participant. */
    ino_t inode;  /* Another directory at the same path is another transaction. */
    bool is_decided;
};

/* Sets `*outcome` if the votes decide. Returns 0 or an errno. */
static int tally_votes(struct ballot *ballot, const char **outcome)
{
    struct name_set voters = {0};
    size_t in_favour = 0;
    watcher_add(&ballot->follow.watcher, ballot->votes.text, NULL);
    const int error = name_set_list(&voters, ballot->votes.text, NULL);
    for (size_t i = 0; i < voters.count; i++) {
        struct file_data vote = {0};
        if (file_data_load(&vote, pathname_join(ballot->votes.text, name_set_at(&voters, i)).text, LIMIT_FILE_BYTES) ==
            0) {
            in_favour += strstr(vote.at, "yes") != NULL;
            if (strstr(vote.at, "no") != NULL)
                *outcome = "abort";
        }
        free(vote.at);
    }
    name_set_clear(&voters);
    if (*outcome == NULL && in_favour >= ballot->count)
        *outcome = "commit";
    return error;
}

static bool read_decision(struct ballot *ballot)
{
    ballot->decision = (struct pathname){""};
    ballot->is_decided = readlink(ballot->link.text, ballot->decision.text, sizeof ballot->decision.text - 1) > 0;
    return ballot->is_decided;
}

static int look_at_ballot(void *arg)
{
    struct ballot *ballot = arg;
    const char *outcome = NULL;
    if (ballot->follow.status.st_ino != ballot->inode)
        return ESTALE;
    watcher_add(&ballot->follow.watcher, ballot->follow.directory, NULL);
    if (read_decision(ballot))
        return 0;
    int error = ballot->count > 0 ? tally_votes(ballot, &outcome) : 0;
    if (error == 0 && outcome == NULL)
        error = lookup_error(pathname_join(ballot->follow.directory, "coordinator").text);
    if (error == ENOENT && mounted_error(ballot->follow.directory) == 0)
        outcome = "abort";
    if (outcome == NULL)
        return error;
    if (symlink(outcome, ballot->link.text) != 0 && errno != EEXIST)
        return errno;
    read_decision(ballot);
    return 0;
}

static int open_ballot(struct ballot *ballot, char **words)
{
    const char *directory = ballot->follow.directory;
    if (!take_count(&words, &ballot->count) || !take_end(&words))
        return WRONG_ARGUMENTS;
    if (require_directory(directory) != EXIT_DONE)
        return EXIT_FAILED;
    if (mkdir(owned_path(directory, "coordinator").text, 0777) != 0)
        return errno == EEXIST ? fail("%s has a coordinator already", directory) : fail_on(directory, errno);
    return require_directory(ballot->votes.text);
}

static int cast_own_vote(const struct ballot *ballot, char **words)
{
    const char *name, *vote;
    if (!take_entry_name(&words, &name) || !take_choice(&words, "yes|no", &vote) || !take_end(&words))
        return WRONG_ARGUMENTS;
    if (require_mount(ballot->follow.directory) != EXIT_DONE)
        return EXIT_FAILED;
    const struct pathname path = pathname_join(ballot->votes.text, name);
    const int error = store_file(path.text, O_TRUNC, bytes_of_text(word_is(vote, "yes") ? "yes\n" : "no\n"));
    if (error == ENOENT)
        return fail("%s: %s; the coordinator must start before a vote", path.text, strerror(error));
    return fail_on(path.text, error);
}

int recipe_two_phase_commit(char **words)
{
    const char *directory, *action;
    struct stat status;
    if (!take_path(&words, "DIRECTORY", &directory) || !take_choice(&words, "coordinate|vote", &action))
        return WRONG_ARGUMENTS;
    struct ballot ballot = {.follow.directory = directory,
                            .votes = pathname_join(directory, "votes"),
                            .link = pathname_join(directory, "decision")};
    const int code = word_is(action, "vote") ? cast_own_vote(&ballot, words) : open_ballot(&ballot, words);
    if (code != EXIT_DONE)
        return code;
    if (stat(directory, &status) != 0)
        return fail_on(directory, errno);
    ballot.inode = status.st_ino;
    if (follow_until(&ballot.follow, look_at_ballot, &ballot, &ballot.is_decided) != EXIT_DONE)
        return EXIT_FAILED;
    puts(ballot.decision.text);
    return word_is(ballot.decision.text, "commit") ? EXIT_DONE : EXIT_FAILED;
}
