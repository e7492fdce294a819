#include "fs/pactctl/switch/pactd_check.h"

#include <sys/mman.h>

#include "fs/pactctl/setup/config_check.h"
#include "fs/pactctl/switch/proposals.h"
#include "fs/pactctl/switch/servers.h"
#include "proto/base/memory.h"

/* pactd has escaped its lines, so they are passed on as they are. */
static void pass_on_messages(FILE *messages, struct findings *findings)
{
    char *line = NULL;
    rewind(messages);
    for (size_t capacity = 0; getline(&line, &capacity, messages) > 0;) {
        findings->warnings += bytes_begin_with(bytes_of_text(line), "pactd: warning: ");
        fputs(line, stderr);
    }
    free(line);
}

/* Returns the file of pactd.conf, or else the proposed one. Returns NULL if no file is known. */
static const char *file_of_setting(const struct switch_run *run, const char *name, char own[PATH_MAX])
{
    if (switch_read_own_setting(run, name, own))
        return own;
    const char *proposed = json_string_value(json_object_get(run->settings, name));
    return proposed != NULL && strcmp(proposed, SOME_FILE) != 0 ? proposed : NULL;
}

static bool tls_files_pass(const struct switch_run *run, int messages_fd)
{
    char own[3][PATH_MAX];
    const char *certificate = file_of_setting(run, "zookeeper-cert", own[0]),
               *key = file_of_setting(run, "zookeeper-cert-key", own[1]),
               *authorities = file_of_setting(run, "zookeeper-ca", own[2]);
    if (certificate == own[0] && key == own[1] && (authorities == NULL || authorities == own[2]))
        return true; /* own_settings_pass has tried them. */
    const char *const options[] = {"--zookeeper-tls=2281",
                                   "--zookeeper-cert",
                                   certificate,
                                   "--zookeeper-cert-key",
                                   key,
                                   authorities != NULL ? "--zookeeper-ca" : NULL,
                                   authorities,
                                   NULL};
    return certificate == NULL || key == NULL || config_check_options(NULL, options, messages_fd);
}

static bool own_settings_pass(const struct switch_run *run, int messages_fd)
{
    if (servers_has_replica_unit(run))
        return config_check_text(run->host, run->host->dir.files[FILE_PACTD_CONF].old, messages_fd);
    const char *const options[] = {"--config", run->host->dir.files[FILE_PACTD_CONF].path, NULL};
    return config_check_options(run->host, options, messages_fd);
}

/* These are the proposed values that need no file. */
static bool proposals_pass(const struct switch_run *run, int messages_fd)
{
    static const char *const flags[] = {"--zookeeper-timeouts", "--zookeeper-max-write", "--zookeeper-words",
                                        "--zookeeper-ensemble"};
    const char *options[2 + 2 * sizeof flags / sizeof *flags] = {"--zookeeper=2181"};
    for (size_t i = 0, count = 1; i < sizeof flags / sizeof *flags; i++) {
        const char *value = json_string_value(json_object_get(run->settings, flags[i] + strlen("--")));
        if (value != NULL) {
            options[count++] = flags[i];
            options[count++] = value;
        }
    }
    return config_check_options(NULL, options, messages_fd);
}

void pactd_check(struct switch_run *run)
{
    const bool has_unit = servers_has_replica_unit(run);
    const int fd = memfd_create("messages", MFD_CLOEXEC);
    if (fd < 0) {
        findings_add(&run->findings, REFUSAL, "cannot run pactd: %s", strerror(errno));
        return;
    }
    FILE *messages = mem_check(fdopen(fd, "r"));
    const bool passes = (run->host == NULL || own_settings_pass(run, fd)) && proposals_pass(run, fd);
    const bool has_usable_files = !passes || has_unit || run->cfg.secure_client.port == 0 || tls_files_pass(run, fd);
    pass_on_messages(messages, &run->findings);
    fclose(messages);
    if (!passes)
        findings_add_named(&run->findings, has_unit ? REFUSAL : DOUBT, "pactd-check", CONFIG_CHECK_REFUSAL);
    if (!has_usable_files)
        findings_add(&run->findings, WARNING, "the files for TLS have not passed pactd --check");
}
