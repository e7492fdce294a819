#include "fs/pactctl/setup/config_check.h"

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

/* The data directory is left out, because the user may reach that directory only inside the unit. Before init or join,
 * a single local member stands in for the ensemble. */
static _Noreturn void exec_check(const struct host *host, const char *path)
{
    const int directory_len = (int)(program_invocation_short_name - program_invocation_name);
    char *program = mem_format("%.*spactd", directory_len, program_invocation_name);
    const int null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (null >= 0 && dup2(null, STDOUT_FILENO) >= 0 && become_replica_user(host)) {
        if (host->replica.is_configured)
            execlp(program, program, "--check", "--config", path, "--data=/", NULL);
        else
            execlp(program, program, "--check", "--config", path, "--data=/", "--id=1",
                   "--ensemble=1=127.0.0.1:7281:7181", "--listen=127.0.0.1", NULL);
    }
    _exit(fail("cannot run %s: %s", program, strerror(errno)));
}

static int run_check(const struct host *host, const char *path)
{
    int status = -1;
    signal(SIGCHLD, SIG_DFL); /* If SIGCHLD were ignored, the kernel would keep no exit status. */
    const pid_t pid = fork();
    if (pid < 0)
        return fail("cannot run pactd: %s", strerror(errno));
    if (pid == 0)
        exec_check(host, path);
    waitpid(pid, &status, 0);
    return status == 0 ? EXIT_DONE : fail("the settings have not passed pactd --check, so nothing was changed");
}

int config_check(const struct host *host, const char *text)
{
    const mode_t readable = 0644;
    char *path = mem_format("%s/" CANDIDATE, host->dir.path);
    int error = draft_file_write(path, text, readable, DRAFT_REPLACES);
    if (error == 0 && chmod(path, readable) != 0) /* The umask may exclude the replica's user. */
        error = errno;
    const int code = error == 0 ? run_check(host, path) : fail("%s: %s", path, strerror(error));
    unlink(path);
    free(path);
    return code;
}
