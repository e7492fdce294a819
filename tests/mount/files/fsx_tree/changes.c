/* The operations that change the tree. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/mount/files/fsx/journal.h"
#include "tests/mount/files/fsx_tree/calls.h"
#include "tests/mount/files/fsx_tree/hosts.h"

enum { NEW_MODE = 0644, APPEND_BELOW_BYTES = 512 * 1024, FIXED_DIRECTORIES = 3 };

static struct owner {
    pid_t pid; /* 0: there is none */
    struct file *file;
} owners[HOSTS];

static int open_to_write(const char *path, int flags, mode_t mode)
{
    const int fd = open(path, O_WRONLY | O_CREAT | flags, mode);
    expect("open for writing", 1, fd < 0 ? -1 : 1);
    return fd;
}

static struct content write_file(const char *path, int flags, struct content before)
{
    const int fd = open_to_write(path, flags, NEW_MODE);
    const struct content content = write_some(fd, before);
    expect("close", 0, close(fd));
    return content;
}

static struct file *note_created(int host, int name, struct content content)
{
    struct state *state = model_change();
    state->at[name] = model_new_file(content, NEW_MODE);
    model_changed(host);
    return state->at[name];
}

static void note_written(int host, struct file *file, struct content content, int flags)
{
    const bool closes_late = host == TEAM && flags & O_APPEND;
    model_change();
    model_write(file, content);
    model_changed(host);
    watches_owe(file, closes_late ? IN_MODIFY : IN_MODIFY | IN_CLOSE_WRITE);
    if (closes_late)
        watches_owe_late_close(file);
}

/* --- calls that do not wait for the other host's changes --- */

/* Half of the time the call goes to the name that was changed last, where a stale view matters most. */
static int recent_name = -1;

static int contested_name(int host)
{
    if (recent_name < 0 || !model_sees(host, recent_name / NAMES_EACH) || chance(2))
        recent_name = some_name(host);
    return recent_name;
}

/* If the open has found a file that was removed already, the new file takes that file's mode: the kernel has not passed
 * on the mode of the call. */
static struct file *note_created_unsynced(int host, int name, struct content content)
{
    struct stat stat = {.st_mode = NEW_MODE};
    if (!model_is_current(host))
        expect("lstat", 0, lstat(name_path(host, name, "").text, &stat));
    struct file *file = note_created(host, name, content);
    file->mode = stat.st_mode & ALLPERMS;
    return file;
}

void do_rewrite(int host)
{
    const int name = contested_name(host);
    if (name < 0)
        return;
    struct file *file = model_file(host, name);
    tell("%s: rewrite f%d%s", host_name(host), name, file ? "" : ", which is new");
    const struct content content = write_file(name_path(host, name, "").text, O_TRUNC, (struct content){0});
    if (file)
        note_written(host, file, content, O_TRUNC);
    else
        note_created_unsynced(host, name, content);
}

void do_append(int host)
{
    const int name = contested_name(host);
    if (name < 0)
        return;
    struct file *file = model_file(host, name);
    const struct content before = file ? model_content(file) : (struct content){0};
    if (before.len >= APPEND_BELOW_BYTES)
        return;
    tell("%s: append to f%d%s", host_name(host), name, file ? "" : ", which is new");
    const struct content content = write_file(name_path(host, name, "").text, O_APPEND, before);
    if (!file) /* The other host may see the new file before its first append. */
        file = note_created_unsynced(host, name, before);
    note_written(host, file, content, O_APPEND);
}

void do_chmod(int host)
{
    const int name = contested_name(host);
    if (name < 0 || !model_file(host, name))
        return;
    if (!model_always_there(host, name))
        host_sync(host);
    struct file *file = model_file(host, name);
    file->mode = 0600 | ((file->mode + 1 + (mode_t)chance(077)) & 077);
    tell("%s: chmod %o f%d", host_name(host), file->mode, name);
    expect("chmod", 0, chmod(name_path(host, name, "").text, file->mode));
    model_change();
    model_changed(host);
    watches_owe(file, IN_ATTRIB);
}

/* --- names --- */

void do_replace(int host)
{
    const int name = contested_name(host);
    if (name < 0)
        return;
    host_sync(host);
    tell("%s: replace f%d", host_name(host), name);
    const struct path written = name_path(host, name, "new-");
    const struct content content = write_file(written.text, O_EXCL, (struct content){0});
    expect("rename", 0, rename(written.text, name_path(host, name, "").text));
    note_created(host, name, content);
}

void do_rename(int host)
{
    const int from = some_used_name(host), to = some_name(host);
    if (from < 0 || to < 0 || model_file(host, from) == model_file(host, to))
        return;
    host_sync(host);
    tell("%s: rename f%d to f%d", host_name(host), from, to);
    expect("rename", 0, rename(name_path(host, from, "").text, name_path(host, to, "").text));
    struct state *state = model_change();
    state->at[to] = state->at[from];
    state->at[from] = NULL;
    model_changed(host);
    recent_name = chance(2) ? from : to;
}

void do_link(int host)
{
    const int from = some_used_name(host), to = some_free_name(host);
    if (from < 0 || to < 0)
        return;
    host_sync(host);
    tell("%s: link f%d as f%d", host_name(host), from, to);
    expect("link", 0, link(name_path(host, from, "").text, name_path(host, to, "").text));
    struct state *state = model_change();
    state->at[to] = state->at[from];
    model_changed(host);
    recent_name = to;
}

void do_unlink(int host)
{
    const int name = some_used_name(host);
    if (name < 0)
        return;
    host_sync(host);
    tell("%s: unlink f%d", host_name(host), name);
    expect("unlink", 0, unlink(name_path(host, name, "").text));
    model_change()->at[name] = NULL;
    model_changed(host);
    recent_name = name;
}

/* The team's host syncs if the directory comes in, because the next call there may be one that does not wait. */
void do_move(int host)
{
    const int directory = FIXED_DIRECTORIES + (int)chance(DIRECTORIES - FIXED_DIRECTORIES);
    const struct path from = directory_path(FULL, directory);
    const bool comes_in = !model_now()->inside[directory];
    (void)host;
    host_sync(FULL);
    tell("full: move d%d %s the grant", directory, comes_in ? "into" : "out of");
    model_change()->inside[directory] = comes_in;
    expect("rename of a directory", 0, rename(from.text, directory_path(FULL, directory).text));
    model_changed(FULL);
    if (comes_in)
        host_sync(TEAM);
}

/* --- new files of special kinds --- */

void do_lifetime(int host)
{
    const int name = some_free_name(host);
    const bool ephemeral = chance(2);
    const char *token = ephemeral ? "{ephemeral}" : "{ttl=1h}";
    if (name < 0)
        return;
    host_sync(host);
    tell("%s: create %sf%d", host_name(host), token, name);
    const struct content content = write_file(name_path(host, name, token).text, O_EXCL, (struct content){0});
    note_created(host, name, content)->ephemeral = ephemeral;
}

void do_read_only(int host)
{
    const int name = some_free_name(host);
    if (name < 0)
        return;
    host_sync(host);
    tell("%s: create f%d with mode 444", host_name(host), name);
    const int fd = open_to_write(name_path(host, name, "").text, O_EXCL, 0444);
    const struct content content = write_some(fd, (struct content){0});
    expect("close", 0, close(fd));
    note_created(host, name, content);
    expect("chmod", 0, chmod(name_path(host, name, "").text, NEW_MODE));
    model_change();
    model_changed(host);
}

/* The child stops itself once its file is committed. */
static void start_owner(int host, int name)
{
    const struct content content = content_extend((struct content){0}, (const uint8_t *)&name, sizeof name);
    int status = 0;
    tell("%s: a process creates {owner}f%d", host_name(host), name);
    const pid_t pid = fork();
    if (pid == 0) {
        char token[32];
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        close_range(STDERR_FILENO + 1, ~0U, 0);
        snprintf(token, sizeof token, "{owner=%d}", getpid());
        const int fd = open_to_write(name_path(host, name, token).text, O_EXCL, NEW_MODE);
        expect("write", sizeof name, write(fd, &name, sizeof name));
        expect("close", 0, close(fd));
        _exit(raise(SIGSTOP));
    }
    expect("the owner", 1, pid > 0 && waitpid(pid, &status, WUNTRACED) == pid && WIFSTOPPED(status));
    owners[host] = (struct owner){pid, note_created(host, name, content)};
    owners[host].file->ephemeral = true;
}

static void await_removal(int name)
{
    const struct path path = name_path(FULL, name, "");
    for (int waited_ms = 0; access(path.text, F_OK) == 0; waited_ms++) {
        expect("the name of a file whose owner has ended is gone in time", 1, waited_ms < patience_ms());
        poll(NULL, 0, 1);
    }
}

/* A file ends with its owner, also outside the grant. */
static void end_owner(int host)
{
    const pid_t pid = owners[host].pid;
    owners[host].pid = 0;
    host_sync(FULL);
    tell("%s: the owner ends, whose file has %d names", host_name(host), model_links(owners[host].file));
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    for (int name = 0; name < NAMES; name++)
        if (model_now()->at[name] == owners[host].file)
            await_removal(name);
    struct state *state = model_change();
    for (int name = 0; name < NAMES; name++)
        if (state->at[name] == owners[host].file)
            state->at[name] = NULL;
    model_changed(FULL);
}

void do_owner(int host)
{
    const int name = some_free_name(host);
    if (owners[host].pid) {
        end_owner(host);
    } else if (name >= 0) {
        host_sync(host);
        start_owner(host, name);
    }
}

void end_owners(void)
{
    for (int host = 0; host < HOSTS; host++)
        if (owners[host].pid)
            end_owner(host);
}
