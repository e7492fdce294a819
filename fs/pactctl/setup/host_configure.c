#include "fs/pactctl/setup/host_configure.h"

#include <unistd.h>

#include "fs/pactctl/setup/config_check.h"
#include "fs/pactctl/setup/host_upgrade.h"
#include "fs/pactctl/setup/overrides.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"

enum configure_outcome { SETTINGS_UNCHANGED, SETTINGS_CHECKED, SETTINGS_WRITTEN, SETTINGS_IN_EFFECT };

/* Returns a text that the caller frees, or prints a message and returns NULL. */
static char *read_clean_text(const char *path)
{
    char reason[PATH_MAX];
    char *text = read_config_file(path, reason, sizeof reason);
    if (text == NULL) {
        fail("%s", reason);
        return NULL;
    }
    size_t len = strlen(text);
    const char *wrong = text_clean(text, &len);
    if (wrong == NULL)
        return text;
    fail("%s: %s", path, wrong);
    free(text);
    return NULL;
}

static int write_config(struct host *host, const char *text)
{
    const int code = config_dir_stage(&host->dir, FILE_PACTD_CONF, text);
    return code == EXIT_DONE ? config_dir_commit(&host->dir) : code;
}

static int restart_and_await(struct host *host, uint64_t patience_ms)
{
    const int code = unit_restart(host->replica_unit.name);
    return code == EXIT_DONE ? host_await_own_member(host, patience_ms) : code;
}

/* The file of the former settings exists from the commit until the replica runs with either text. So the next command
 * can finish one that was killed. */
static void forget_former(const struct host *host)
{
    unlink(host->dir.files[FILE_FORMER_CONF].path);
}

static int take_back(struct host *host, const char *former, uint64_t patience_ms)
{
    if (write_config(host, former) != EXIT_DONE)
        return fail("the replica has not become healthy with the new settings; run the command again");
    restart_and_await(host, patience_ms);
    forget_former(host);
    return fail("the replica has not become healthy with the new settings, so the former settings are back");
}

/* The check cannot foresee every failure, such as a port that is in use. */
static int restart_with_config(struct host *host, const char *text, const char *former, uint64_t patience_ms)
{
    int code = host_await_other_voters(host, patience_ms);
    if (code == EXIT_DONE)
        code = config_dir_stage(&host->dir, FILE_FORMER_CONF, former);
    if (code == EXIT_DONE)
        code = write_config(host, text);
    if (code != EXIT_DONE || restart_and_await(host, patience_ms) == EXIT_DONE)
        return code;
    return take_back(host, former, patience_ms);
}

/* overrides_apply ends the last line, which is no reason for a restart. */
static bool has_same_lines(const char *old, const char *text)
{
    const size_t len = strlen(old);
    return strncmp(old, text, len) == 0 && (text[len] == '\0' || strcmp(text + len, "\n") == 0);
}

/* Returns the settings from before an interrupted command with the same result, or NULL. */
static const char *find_interrupted(const struct host *host, const struct overrides *overrides, const char *text)
{
    const char *former = host->dir.files[FILE_FORMER_CONF].old;
    if (former == NULL || !host->has_systemd)
        return NULL;
    char *result = overrides_apply(overrides, former);
    const bool is_same = strcmp(result, text) == 0;
    free(result);
    return is_same ? former : NULL;
}

/* A replica that still loads its data is not active, but has read its settings. After an interrupted command, the new
 * settings may be the reason why no replica runs. */
static enum configure_outcome plan_outcome(const struct host *host, bool differs, bool resumes, bool only_checks)
{
    if (!differs && !resumes)
        return SETTINGS_UNCHANGED;
    if (only_checks)
        return SETTINGS_CHECKED;
    const bool runs = host->has_systemd && unit_number(host->replica_unit.name, "MainPID") != 0;
    return runs || resumes ? SETTINGS_IN_EFFECT : SETTINGS_WRITTEN;
}

static void print_outcome(const struct tool *tool, enum configure_outcome outcome)
{
    static const char *const sentences[] = {
        [SETTINGS_UNCHANGED] = "pactd.conf has these settings already.",
        [SETTINGS_CHECKED] = "The settings are valid, and would change pactd.conf.",
        [SETTINGS_WRITTEN] = "The settings take effect at the replica's next start.",
        [SETTINGS_IN_EFFECT] = "The replica now runs with these settings.",
    };
    if (tool->json)
        json_print(json_pack("{s:b,s:b}", "changed", outcome != SETTINGS_UNCHANGED, "restarted",
                             outcome == SETTINGS_IN_EFFECT));
    else
        puts(sentences[outcome]);
}

/* With another directory, the replica would start without its data. That is no error, because old and new replicas
 * can share their settings. */
static void keep_data_directory(const struct host *host, struct overrides *overrides)
{
    const char *ignored = overrides_keep(overrides, "data");
    if (ignored != NULL && strcmp(ignored, host->replica.data) != 0)
        fail("warning: `data` stays %s; to move the data, see \"Data on another disk\" in pactfs-operations(7)",
             host->replica.data);
}

static int configure(struct host *host, struct overrides *overrides, bool only_checks, uint64_t patience_ms)
{
    char *old = read_clean_text(host->dir.files[FILE_PACTD_CONF].path);
    if (old == NULL)
        return EXIT_FAILED;
    if (host->replica.is_configured)
        keep_data_directory(host, overrides);
    char *text = overrides_apply(overrides, old);
    const char *former = find_interrupted(host, overrides, text);
    const enum configure_outcome outcome = plan_outcome(host, !has_same_lines(old, text), former != NULL, only_checks);
    int code = outcome == SETTINGS_UNCHANGED ? EXIT_DONE : config_check(host, text);
    if (code == EXIT_DONE && outcome == SETTINGS_WRITTEN)
        code = write_config(host, text);
    if (code == EXIT_DONE && outcome == SETTINGS_IN_EFFECT)
        code = restart_with_config(host, text, former != NULL ? former : old, patience_ms);
    if (code == EXIT_DONE && !only_checks)
        forget_former(host);
    if (code == EXIT_DONE)
        print_outcome(host->tool, outcome);
    free(text);
    free(old);
    return code;
}

int host_configure(struct tool *tool, const char *path, bool only_checks, uint64_t patience_ms)
{
    struct overrides overrides;
    char *given = read_clean_text(strcmp(path, "-") == 0 ? "/dev/stdin" : path);
    if (given == NULL)
        return EXIT_FAILED;
    int code = overrides_parse(&overrides, given);
    if (code == EXIT_DONE) {
        struct host host;
        code = host_open(&host, tool, false);
        code = host_close(&host, code == EXIT_DONE ? configure(&host, &overrides, only_checks, patience_ms) : code);
    }
    overrides_free(&overrides);
    free(given);
    return code;
}
