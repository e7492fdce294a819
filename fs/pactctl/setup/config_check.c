#include "fs/pactctl/setup/config_check.h"

#include <assert.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/memory.h"
#include "proto/os/draft_file.h"

#define CANDIDATE "pactd.conf.candidate"

/* Root can read a certificate that the replica cannot. */
static bool become_replica_user(const struct host *host)
{
    if (!host->has_systemd || geteuid() != 0)
        return true;
    char *name = unit_property(host->replica_unit.name, "User");
    const struct passwd *user = getpwnam(name);
    free(name);
    return user == NULL ||
           (initgroups(user->pw_name, user->pw_gid) == 0 && setgid(user->pw_gid) == 0 && setuid(user->pw_uid) == 0);
}

/* Adds `options`, which end with NULL. The data directory is left out, because the user may reach that directory only
 * inside the unit. Without a configured host, a single local member stands in for the ensemble. */
static _Noreturn void exec_check(const struct host *host, const char *const *options, int messages_fd)
{
    enum { MOST_ARGUMENTS = 24 };
    const int directory_len = (int)(program_invocation_short_name - program_invocation_name);
    char *program = mem_format("%.*spactd", directory_len, program_invocation_name);
    const char *arguments[MOST_ARGUMENTS] = {program, "--check", "--data=/"};
    size_t count = 3;
    if (host == NULL || !host->replica.is_configured) {
        arguments[count++] = "--id=1";
        arguments[count++] = "--ensemble=1=127.0.0.1:7281:7181";
        arguments[count++] = "--listen=127.0.0.1";
    }
    for (; *options != NULL; options++) {
        assert(count + 1 < MOST_ARGUMENTS);
        arguments[count++] = *options;
    }
    const int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (null >= 0 && dup2(null, STDOUT_FILENO) >= 0 && dup2(messages_fd, STDERR_FILENO) >= 0 &&
        (host == NULL || become_replica_user(host)))
        execvp(program, (char *const *)arguments);
    _exit(fail("cannot run %s: %s", program, strerror(errno)));
}

bool config_check_options(const struct host *host, const char *const *options, int messages_fd)
{
    int status = -1;
    signal(SIGCHLD, SIG_DFL); /* If SIGCHLD were ignored, the kernel would keep no exit status. */
    const pid_t pid = fork();
    if (pid == 0)
        exec_check(host, options, messages_fd);
    if (pid < 0)
        fail("cannot run pactd: %s", strerror(errno));
    else
        waitpid(pid, &status, 0);
    return status == 0;
}

bool config_check_text(const struct host *host, const char *text, int messages_fd)
{
    const mode_t readable = 0644;
    char *path = mem_format("%s/" CANDIDATE, host->dir.path);
    int error = draft_file_write(path, text, readable, DRAFT_REPLACES);
    if (error == 0 && chmod(path, readable) != 0) /* The umask may exclude the replica's user. */
        error = errno;
    if (error != 0)
        fail("%s: %s", path, strerror(error));
    const bool passes = error == 0 && config_check_options(host, (const char *[]){"--config", path, NULL}, messages_fd);
    unlink(path);
    free(path);
    return passes;
}

int config_check(const struct host *host, const char *text)
{
    return config_check_text(host, text, STDERR_FILENO) ? EXIT_DONE : fail(CONFIG_CHECK_REFUSAL);
}
