#include "fs/pactctl/setup/units.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/job/runner.h"
#include "fs/pactctl/tool/capture.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

enum { SYSTEMCTL_MS = 120000, POLL_MS = 50, OUTPUT_BYTES = 512 };

struct call {
    const char *verb, *unit;
    const char *const *command; /* If this is set, it runs in place of systemctl. */
    const char *option;         /* It may be NULL. */
    bool is_interruptible;      /* A signal that asks pactctl to exit ends the wait. */
    char output[OUTPUT_BYTES];  /* After a failure: the first line that systemctl printed, or the reason. */
};

bool systemd_is_running(void)
{
    return access("/run/systemd/system", F_OK) == 0; /* as sd_booted(3) does */
}

/* Starts systemctl with its output on `output`. Returns 0 or an errno. */
static int spawn(const struct call *call, int output, pid_t *pid)
{
    const char *usual[] = {
        "systemctl", call->verb, "--quiet", call->option ? call->option : call->unit, call->option ? call->unit : NULL,
        NULL};
    const char *const *arguments = call->command != NULL ? call->command : usual;
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    sigemptyset(&none);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    const int error = posix_spawnp(pid, arguments[0], &actions, &attributes, (char *const *)arguments, environ);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
    return error;
}

/* Collects the output until systemctl closes it. Returns NULL then, and otherwise why the wait has ended. */
static const char *collect_output(struct call *call, int fd)
{
    const uint64_t until_ms = clock_boot_ms() + SYSTEMCTL_MS;
    for (char part[OUTPUT_BYTES]; clock_boot_ms() < until_ms;) {
        if (call->is_interruptible && is_interrupted())
            return "interrupted";
        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, POLL_MS) <= 0)
            continue;
        const ssize_t len = read(fd, part, sizeof part);
        if (len <= 0)
            return NULL;
        const size_t used = strlen(call->output);
        snprintf(call->output + used, sizeof call->output - used, "%.*s", (int)len, part);
    }
    return "it was not ready within two minutes";
}

/* Returns whether systemctl has succeeded. */
static bool systemctl(struct call *call)
{
    int ends[2], status = -1;
    pid_t pid = 0;
    signal(SIGCHLD, SIG_DFL); /* If SIGCHLD were ignored, the kernel would keep no exit status. */
    int error = pipe2(ends, O_CLOEXEC) == 0 ? 0 : errno;
    if (error == 0) {
        error = spawn(call, ends[1], &pid);
        close(ends[1]);
        const char *reason = error == 0 ? collect_output(call, ends[0]) : NULL;
        if (reason != NULL) {
            kill(pid, SIGKILL);
            snprintf(call->output, sizeof call->output, "%s", reason);
        }
        close(ends[0]);
    }
    if (error != 0)
        snprintf(call->output, sizeof call->output, "systemctl: %s", strerror(error));
    else
        waitpid(pid, &status, 0);
    call->output[strcspn(call->output, "\n")] = '\0';
    return status == 0;
}

bool unit_is_active(const char *name)
{
    return systemctl(&(struct call){.verb = "is-active", .unit = name});
}

bool unit_is_enabled(const char *name)
{
    return systemctl(&(struct call){.verb = "is-enabled", .unit = name});
}

static char *ask_systemctl(const char *const *command)
{
    size_t len = 0;
    char *text = capture_output(command, -1, 0, &len);
    if (text != NULL && len > 0 && text[len - 1] == '\n')
        text[len - 1] = '\0';
    return text != NULL ? text : mem_text("");
}

struct paths units_matching(const char *pattern)
{
    struct paths units = {0};
    size_t capacity = 0;
    char *text =
        ask_systemctl((const char *[]){"systemctl", "list-units", "--full", "--plain", "--no-legend", pattern, NULL});
    for (char *rest, *line = strtok_r(text, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest)) {
        units.list = mem_reserve(units.list, &capacity, units.count + 1, sizeof *units.list);
        units.list[units.count++] = mem_copy(line, strcspn(line, " "));
    }
    free(text);
    return units;
}

char *unit_property(const char *name, const char *property)
{
    return ask_systemctl((const char *[]){"systemctl", "show", "--value", "--property", property, "--", name, NULL});
}

uint64_t unit_number(const char *name, const char *property)
{
    char *text = unit_property(name, property);
    const uint64_t number = strtoull(text, NULL, 10);
    free(text);
    return number;
}

static int call_or_fail(struct call *call, const char *action)
{
    if (systemctl(call))
        return EXIT_DONE;
    return fail("cannot %s %s (see journalctl -u %s): %s", action, call->unit, call->unit,
                *call->output != '\0' ? call->output : "systemctl has failed");
}

int unit_command(const char *verb, const char *option, const char *name)
{
    return call_or_fail(&(struct call){.verb = verb, .option = option, .unit = name, .is_interruptible = true}, verb);
}

int unit_restart(const char *name)
{
    return call_or_fail(&(struct call){.verb = "restart", .unit = name}, "restart");
}

int unit_start(struct unit *unit)
{
    struct call call = {.verb = "enable", .unit = unit->name, .option = "--now", .is_interruptible = true};
    unit->is_enabled_by_us = !unit_is_enabled(unit->name);
    unit->is_started_by_us = !unit_is_active(unit->name);
    return call_or_fail(&call, "start");
}

bool unit_undo(struct unit *unit)
{
    const bool is_stopped = !unit->is_started_by_us || systemctl(&(struct call){.verb = "stop", .unit = unit->name}) ||
                            !unit_is_active(unit->name);
    if (unit->is_started_by_us)
        systemctl(&(struct call){.verb = "reset-failed", .unit = unit->name});
    if (unit->is_enabled_by_us)
        systemctl(&(struct call){.verb = "disable", .unit = unit->name});
    unit->is_enabled_by_us = unit->is_started_by_us = false;
    return is_stopped;
}

/* systemctl fails for a unit that does not exist. */
int unit_stop(const char *name)
{
    struct call call = {.verb = "stop", .unit = name};
    if (!systemctl(&call) && unit_is_active(name))
        return fail("cannot stop %s: %s", name, call.output);
    systemctl(&(struct call){.verb = "reset-failed", .unit = name});
    return EXIT_DONE;
}

int unit_end(const char *name)
{
    struct call call = {.verb = "disable", .unit = name};
    if (!systemctl(&call) && unit_is_enabled(name))
        return fail("cannot disable %s: %s", name, call.output);
    return unit_stop(name);
}

int unit_run(const char *name, const char *const *command)
{
    const char *first[] = {"systemd-run", "--quiet", "--collect", "--unit", name};
    size_t count = 0;
    while (command[count] != NULL)
        count++;
    const char **all = mem_new(sizeof first + (count + 1) * sizeof *all);
    memcpy(mempcpy(all, first, sizeof first), command, count * sizeof *all);
    struct call call = {.command = all};
    const bool is_started = systemctl(&call);
    free(all);
    return is_started ? EXIT_DONE : fail("cannot start %s: %s", name, call.output);
}
