#include "replica/pactd/owner.h"

#include <dirent.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/os/privileges.h"
#include "replica/store/format.h"

static bool is_replica_file(const char *name)
{
    uint64_t number;
    return strcmp(name, "meta") == 0 || strcmp(name, "lock") == 0 || segment_name_parse(name, &number) ||
           snapshot_name_parse(name, &number);
}

/* The user can put links into the directory, so only a regular file that has no other name is transferred. */
static void transfer_file(int directory, const char *name, const struct stat *owner)
{
    struct stat file;
    const int fd = openat(directory, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return;
    if (fstat(fd, &file) == 0 && S_ISREG(file.st_mode) && file.st_nlink == 1 && file.st_uid == 0 &&
        fchownat(fd, "", owner->st_uid, owner->st_gid, AT_EMPTY_PATH) != 0)
        perror(name);
    close(fd);
}

/* A directory that is root's is transferred too, unless its name is a symbolic link. */
static void transfer_files(const char *directory, const struct stat *owner, bool owned_by_root)
{
    const int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC | (owned_by_root ? O_NOFOLLOW : 0));
    DIR *list = fd >= 0 ? fdopendir(fd) : NULL;
    if (!list) {
        if (fd >= 0)
            close(fd);
        return;
    }
    if (owned_by_root && fchown(fd, owner->st_uid, owner->st_gid) != 0)
        perror(directory);
    for (const struct dirent *entry; (entry = readdir(list)) != NULL;)
        if (is_replica_file(entry->d_name))
            transfer_file(fd, entry->d_name, owner);
    closedir(list);
}

/* Finds the nearest directory above `directory` that exists. */
static bool stat_above(const char *directory, struct stat *above)
{
    char path[PATH_MAX];
    if (strlen(directory) >= sizeof path)
        return false;
    char *at = memcpy(path, directory, strlen(directory) + 1);
    do
        at = dirname(at);
    while (stat(at, above) != 0 && strcmp(at, "/") != 0 && strcmp(at, ".") != 0);
    return stat(at, above) == 0;
}

void owner_take(const char *directory, bool repairs)
{
    struct stat owner;
    if (geteuid() != 0)
        return;
    const bool owned_by_root = stat(directory, &owner) != 0 || owner.st_uid == 0;
    if (owned_by_root && (!repairs || !stat_above(directory, &owner) || owner.st_uid == 0))
        return;
    transfer_files(directory, &owner, owned_by_root);
    privileges_create_files_as(owner.st_uid, owner.st_gid);
}
