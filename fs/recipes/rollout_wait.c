/* rollout-wait: waits for the result of a rollout (rollout.h). It only reads. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "fs/recipes/base/name_set.h"
#include "fs/recipes/recipes.h"
#include "fs/recipes/rollout.h"

enum { EXIT_STOPPED = 3, EXIT_REPLACED = 4 };

struct rollout_wait {
    struct follow follow; /* Its directory is the rollout's. */
    const char *source;
    size_t count; /* 0 stands for all hosts. */
    struct version version;
    struct pathname progress; /* The last line on the terminal. */
    int code;
    bool is_done;
};

/* What the hosts say about the awaited version. */
struct tally {
    size_t listed, good, bad;
    struct pathname refusal; /* The line of the first bad host. */
    struct pathname next;    /* The host that is trying, or else the first one that has not answered. */
};

static int read_version(const char *directory, struct version *version)
{
    struct scan scan;
    const int error = scan_take(&scan, &(struct scan){0}, directory, SCAN_TREE, NULL);
    *version = version_of(&scan);
    scan_clear(&scan);
    return error;
}

static int count_hosts(const char *hosts, struct version awaited, struct tally *tally)
{
    struct name_set names = {0};
    const int error = name_set_list(&names, hosts, is_visible_name);
    tally->listed = names.count;
    for (size_t i = 0; i < names.count; i++) {
        const struct pathname line = rollout_read_line(pathname_join(hosts, name_set_at(&names, i)).text);
        struct version version;
        char state[16];
        if (sscanf(line.text, "%*s %*s %15s %31s", state, version.text) != 2 || !version_equals(version, awaited))
            *state = '\0';
        if (word_is(state, "ok"))
            tally->good++;
        else if (word_is(state, "refused") || word_is(state, "unhealthy"))
            tally->refusal = tally->bad++ == 0 ? line : tally->refusal;
        else if (word_is(state, "trying") || *tally->next.text == '\0')
            tally->next = pathname_format("; waiting for %s", name_set_at(&names, i));
    }
    name_set_clear(&names);
    return error;
}

/* Returns the note of a host that has left its trial of this version unfinished, or an empty text. The next host turns
 * that note into a halt, but no host may be left to do so. A note that outlasts a free lock has no owner. */
static struct pathname find_abandoned_trial(const char *directory, struct version version)
{
    const struct pathname trying = pathname_join(directory, "trying");
    uint64_t before, holder, after;
    if (mounted_number(trying.text, "user.pact.czxid", &before) != 0)
        return (struct pathname){""};
    const struct pathname note = rollout_read_line(trying.text);
    const bool is_abandoned =
        bytes_begin_with(bytes_of_text(note.text), pathname_format("%s ", version.text).text) &&
        mounted_number(pathname_join(directory, "lock").text, "user.pact.lock_zxid", &holder) == 0 && holder == 0 &&
        mounted_number(trying.text, "user.pact.czxid", &after) == 0 && after == before;
    return is_abandoned ? note : (struct pathname){""};
}

static void show_progress(struct rollout_wait *wait, const struct tally *tally)
{
    const struct pathname line =
        pathname_format("%zu of %zu hosts run %s%s", tally->good, tally->listed, wait->version.text, tally->next.text);
    if (isatty(STDERR_FILENO) && strcmp(line.text, wait->progress.text) != 0)
        fail("%s", line.text);
    wait->progress = line;
}

static int look_at_rollout(void *arg)
{
    struct rollout_wait *wait = arg;
    const char *directory = wait->follow.directory;
    const struct pathname hosts = pathname_join(directory, "hosts"), halt = rollout_halt_path(directory, wait->version);
    struct tally tally = {0};
    struct version present;
    watcher_add(&wait->follow.watcher, hosts.text, NULL);
    int error = count_hosts(hosts.text, wait->version, &tally);
    if (error != 0 || (error = read_version(wait->source, &present)) != 0)
        return error;
    const bool is_halted = lookup_error(halt.text) == 0;
    const struct pathname note =
        is_halted ? rollout_read_line(halt.text) : find_abandoned_trial(directory, wait->version);
    const size_t wanted = wait->count != 0 ? wait->count : tally.listed;
    wait->is_done = true;
    wait->code = EXIT_STOPPED;
    if (is_halted || *note.text != '\0') {
        fail("halted: %s", note.text);
    } else if (wanted == 0) {
        wait->code = fail("%s lists no host", hosts.text);
    } else if (tally.good >= wanted) {
        printf("%zu of %zu hosts run %s\n", tally.good, tally.listed, wait->version.text);
        wait->code = EXIT_DONE;
    } else if (!version_equals(present, wait->version)) {
        fail("%s has changed again", wait->source);
        wait->code = EXIT_REPLACED;
    } else if (tally.bad > 0 && tally.listed - tally.bad < wanted) {
        fail("%s", tally.refusal.text);
    } else {
        wait->is_done = false;
        show_progress(wait, &tally);
    }
    return 0;
}

int recipe_rollout_wait(char **words)
{
    struct rollout_wait wait = {0};
    if (!take_path(&words, "DIRECTORY", &wait.source) || !take_path(&words, "ROLLOUT", &wait.follow.directory) ||
        (*words != NULL && !take_count(&words, &wait.count)) || !take_end(&words))
        return WRONG_ARGUMENTS;
    if (require_mount(wait.source) != EXIT_DONE)
        return EXIT_FAILED;
    /* The change may have been made by pactctl, or on another host. */
    struct pathname existing = pathname_format("%s", wait.source);
    while (mounted_error(existing.text) == ENOENT && strcmp(existing.text, pathname_parent(existing.text).text) != 0)
        existing = pathname_parent(existing.text);
    if (fail_on(wait.source, mounted_sync(existing.text)) != EXIT_DONE || require_existing(wait.source) != EXIT_DONE ||
        require_existing(pathname_join(wait.follow.directory, "hosts").text) != EXIT_DONE ||
        fail_on(wait.source, read_version(wait.source, &wait.version)) != EXIT_DONE)
        return EXIT_FAILED;
    const int code = follow_until(&wait.follow, look_at_rollout, &wait, &wait.is_done);
    return code != EXIT_DONE ? code : wait.code;
}
