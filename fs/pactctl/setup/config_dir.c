#include "fs/pactctl/setup/config_dir.h"

#include <dirent.h>
#include <fcntl.h>
#include <pwd.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/base/text.h"

#define STAGING      ".staging"
#define STAGED       ".staged"
#define REPLICA_USER "pactfs" /* as in pactd.service */

static const struct {
    const char *name;
    mode_t mode;
} files[CONFIG_FILES] = {
    [FILE_REPLICA_KEY] = {"replica.key", 0600}, [FILE_MOUNT_KEY] = {"mount.key", 0600},
    [FILE_PACTD_CONF] = {"pactd.conf", 0644},   [FILE_SERVERS] = {"servers", 0644},
    [FILE_RENUMBERED] = {"renumbered", 0644},   [FILE_FORMER_CONF] = {"pactd.conf.former", 0600},
};

static int fail_errno(const char *path)
{
    return fail("%s: %s", path, strerror(errno));
}

static int open_subdirectory(const struct config_dir *dir, const char *name)
{
    return openat(dir->fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static void discard(const struct config_dir *dir, const char *name)
{
    const int fd = open_subdirectory(dir, name);
    if (fd < 0)
        return;
    for (size_t i = 0; i < CONFIG_FILES; i++)
        unlinkat(fd, files[i].name, 0);
    close(fd);
    unlinkat(dir->fd, name, AT_REMOVEDIR);
}

/* Moves the files of .staged into place, if that directory exists. */
static int finish_commit(const struct config_dir *dir)
{
    const int fd = open_subdirectory(dir, STAGED);
    if (fd < 0)
        return errno == ENOENT ? EXIT_DONE : fail("%s/" STAGED ": %s", dir->path, strerror(errno));
    int code = EXIT_DONE;
    for (size_t i = 0; i < CONFIG_FILES && code == EXIT_DONE; i++)
        if (renameat(fd, files[i].name, dir->fd, files[i].name) != 0 && errno != ENOENT)
            code = fail_errno(dir->files[i].path);
    close(fd);
    if (code == EXIT_DONE && (fsync(dir->fd) != 0 || unlinkat(dir->fd, STAGED, AT_REMOVEDIR) != 0))
        code = fail_errno(dir->path);
    return code;
}

/* --- opening and closing --- */

/* Creates a directory and its parents. The replica's user must be able to enter them, whatever the umask is. */
static int create_directories(struct config_dir *dir)
{
    for (const char *end = dir->path; *end != '\0';) {
        end = strchrnul(end + 1, '/');
        char *part = mem_copy(dir->path, (size_t)(end - dir->path));
        const bool is_new = mkdir(part, DIRECTORY_MODE) == 0;
        const int code = (is_new ? chmod(part, DIRECTORY_MODE) == 0 : errno == EEXIST) ? EXIT_DONE : fail_errno(part);
        if (is_new && dir->created == NULL)
            dir->created = part;
        else
            free(part);
        if (code != EXIT_DONE)
            return code;
    }
    return EXIT_DONE;
}

static int find_path(struct config_dir *dir, const char *path)
{
    char *current = *path == '/' ? NULL : getcwd(NULL, 0);
    if (*path != '/' && current == NULL)
        return fail_errno("the current directory");
    dir->path = current == NULL ? mem_text(path) : mem_format("%s/%s", current, path);
    free(current);
    for (size_t len = strlen(dir->path); len > 1 && dir->path[len - 1] == '/';)
        dir->path[--len] = '\0';
    /* The path appears in pactd.conf and in a mount option, which cannot quote these characters. */
    if (*path == '\0' || text_has_control(dir->path) || strpbrk(dir->path, "\",\\") != NULL)
        return usage("--config-dir needs a path without control characters, commas, double quotes and backslashes");
    dir->staging = mem_format("%s/" STAGING, dir->path);
    for (size_t i = 0; i < CONFIG_FILES; i++)
        dir->files[i].path = mem_format("%s/%s", dir->path, files[i].name);
    return EXIT_DONE;
}

static int read_old_files(struct config_dir *dir)
{
    char text[PATH_MAX];
    for (size_t i = 0; i < CONFIG_FILES; i++) {
        struct stat file;
        if (stat(dir->files[i].path, &file) != 0 && errno == ENOENT)
            continue;
        if ((dir->files[i].old = read_config_file(dir->files[i].path, text, sizeof text)) == NULL)
            return fail("%s", text);
        dir->files[i].mode = file.st_mode & ACCESSPERMS;
    }
    return EXIT_DONE;
}

int config_dir_open(struct config_dir *dir, const char *path)
{
    struct stat own, standard;
    *dir = (struct config_dir){.fd = -1};
    int code = find_path(dir, path);
    if (code == EXIT_DONE)
        code = create_directories(dir);
    if (code != EXIT_DONE)
        return code;
    const int fd = open(dir->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return fail_errno(dir->path);
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        close(fd);
        free(dir->created); /* The other process uses the new directory, so it must stay. */
        dir->created = NULL;
        return fail("%s: another pactctl init or join is running, or a leave or a restore", dir->path);
    }
    dir->fd = fd;
    if (faccessat(fd, ".", W_OK, 0) != 0)
        return fail_errno(dir->path);
    dir->is_default = fstat(fd, &own) == 0 && stat(DEFAULT_CONFIG_DIR, &standard) == 0 &&
                      own.st_dev == standard.st_dev && own.st_ino == standard.st_ino;
    discard(dir, STAGING);
    dir->has_finished_commit = faccessat(fd, STAGED, F_OK, 0) == 0;
    code = finish_commit(dir);
    return code == EXIT_DONE ? read_old_files(dir) : code;
}

void config_dir_close(struct config_dir *dir)
{
    if (dir->fd >= 0)
        discard(dir, STAGING);
    while (dir->created != NULL && strlen(dir->path) >= strlen(dir->created)) {
        rmdir(dir->path);
        *strrchr(dir->path, '/') = '\0';
    }
    if (dir->fd >= 0)
        close(dir->fd);
    for (size_t i = 0; i < CONFIG_FILES; i++) {
        free(dir->files[i].path);
        free(dir->files[i].old);
    }
    free(dir->path);
    free(dir->created);
    free(dir->staging);
    *dir = (struct config_dir){.fd = -1};
}

/* --- changing files --- */

int config_dir_begin(struct config_dir *dir)
{
    return mkdir(dir->staging, 0700) == 0 || errno == EEXIST ? EXIT_DONE : fail_errno(dir->path);
}

int config_dir_stage(struct config_dir *dir, enum config_file file, const char *content)
{
    int code = config_dir_begin(dir);
    if (code != EXIT_DONE)
        return code;
    const size_t len = strlen(content);
    const mode_t mode = dir->files[file].old != NULL ? dir->files[file].mode : files[file].mode;
    char *path = mem_format("%s/%s", dir->staging, files[file].name);
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    free(path);
    if (fd < 0)
        return fail_errno(dir->files[file].path);
    errno = ENOSPC; /* A short write sets no errno. */
    if (write(fd, content, len) != (ssize_t)len || fchmod(fd, mode) != 0 || fsync(fd) != 0)
        code = fail_errno(dir->files[file].path);
    close(fd);
    return code;
}

/* Gives a staged replica.key to the user of pactd.service. Returns false and sets errno on failure. */
static bool give_replica_key(const struct config_dir *dir, int staging)
{
    const struct passwd *user = dir->is_default && geteuid() == 0 ? getpwnam(REPLICA_USER) : NULL;
    return user == NULL || fchownat(staging, files[FILE_REPLICA_KEY].name, user->pw_uid, user->pw_gid, 0) == 0 ||
           errno == ENOENT;
}

int config_dir_commit(struct config_dir *dir)
{
    const int fd = open_subdirectory(dir, STAGING);
    if (fd < 0)
        return errno == ENOENT ? EXIT_DONE : fail_errno(dir->staging);
    for (size_t i = 0; i < CONFIG_FILES; i++)
        dir->files[i].is_committed = faccessat(fd, files[i].name, F_OK, 0) == 0;
    const bool is_committed = give_replica_key(dir, fd) && fsync(fd) == 0 &&
                              renameat(dir->fd, STAGING, dir->fd, STAGED) == 0 && fsync(dir->fd) == 0;
    const int code = is_committed ? finish_commit(dir) : fail_errno(dir->path);
    close(fd);
    return code;
}

void config_dir_undo(struct config_dir *dir)
{
    if (dir->fd < 0)
        return;
    discard(dir, STAGING);
    discard(dir, STAGED);
    for (int i = CONFIG_FILES - 1; i >= 0; i--) {
        if (!dir->files[i].is_committed)
            continue;
        dir->files[i].is_committed = false;
        if (dir->files[i].old == NULL) {
            unlink(dir->files[i].path);
        } else if (config_dir_stage(dir, (enum config_file)i, dir->files[i].old) == EXIT_DONE) {
            char *staged = mem_format("%s/%s", dir->staging, files[i].name);
            rename(staged, dir->files[i].path);
            free(staged);
        }
    }
}

int config_dir_delete_invited(const struct config_dir *dir)
{
    const int fd = open_subdirectory(dir, CONFIG_INVITED);
    if (fd >= 0) {
        DIR *list = mem_check(fdopendir(fd));
        for (const struct dirent *entry; (entry = readdir(list)) != NULL;)
            unlinkat(fd, entry->d_name, 0);
        closedir(list);
    }
    if (unlinkat(dir->fd, CONFIG_INVITED, AT_REMOVEDIR) == 0 || errno == ENOENT)
        return EXIT_DONE;
    return fail("%s/" CONFIG_INVITED ": %s", dir->path, strerror(errno));
}
