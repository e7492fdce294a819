#include "fs/pactctl/switch/zoo_release.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "fs/job/message.h"
#include "proto/base/bytes.h"
#include "proto/base/memory.h"

#define SNAPSHOT "snapshot."

/* These are paths as a snapshot has them, behind their lengths. 3.5 has added the first. The second ends the file. */
static const char config_path[] = "\0\0\0\021/zookeeper/config", last_path[] = "\0\0\0\001/";

static enum zoo_release release_of_content(const char *content, size_t len)
{
    const size_t last_len = sizeof last_path - 1;
    if (memmem(content, len, config_path, sizeof config_path - 1) != NULL)
        return ZOO_RELEASE_3_5_OR_LATER;
    const bool is_complete = len >= last_len && memcmp(content + len - last_len, last_path, last_len) == 0;
    return is_complete ? ZOO_RELEASE_BELOW_3_5 : ZOO_RELEASE_UNKNOWN;
}

static enum zoo_release release_of_snapshot(int directory, const char *name)
{
    struct stat file;
    if (strchr(name + strlen(SNAPSHOT), '.') != NULL)
        return ZOO_RELEASE_3_5_OR_LATER; /* It is compressed. */
    const int fd = openat(directory, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return ZOO_RELEASE_UNKNOWN;
    const size_t len = fstat(fd, &file) == 0 && S_ISREG(file.st_mode) ? (size_t)file.st_size : 0;
    char *content = mmap(NULL, len, PROT_READ, MAP_PRIVATE, fd, 0);
    close(fd);
    if (content == MAP_FAILED)
        return ZOO_RELEASE_UNKNOWN;
    const enum zoo_release release = release_of_content(content, len);
    munmap(content, len);
    return release;
}

static int is_snapshot_entry(const struct dirent *entry)
{
    return bytes_begin_with(bytes_of_text(entry->d_name), SNAPSHOT);
}

static int compare_newest_first(const struct dirent **a, const struct dirent **b)
{
    const uint64_t first = strtoull((*a)->d_name + strlen(SNAPSHOT), NULL, 16),
                   second = strtoull((*b)->d_name + strlen(SNAPSHOT), NULL, 16);
    return (first < second) - (first > second);
}

/* From 3.5 on, a server writes a snapshot before it records an epoch. */
static enum zoo_release release_of_files(int directory)
{
    struct dirent **entries;
    const int count = scandirat(directory, ".", &entries, is_snapshot_entry, compare_newest_first);
    if (count < 0)
        return ZOO_RELEASE_UNKNOWN;
    enum zoo_release release = ZOO_RELEASE_UNKNOWN;
    for (int i = 0; i < count; i++) {
        if (release == ZOO_RELEASE_UNKNOWN)
            release = release_of_snapshot(directory, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    return count == 0 && faccessat(directory, "currentEpoch", F_OK, 0) == 0 ? ZOO_RELEASE_BELOW_3_5 : release;
}

struct release_search {
    const struct zoo_dir *dir;
    enum zoo_release oldest;
};

static int note_release(const struct local_dir *parent, const char *name, void *arg)
{
    struct release_search *search = arg;
    if (!zoo_dir_is_own_or_kept(search->dir, name))
        return EXIT_DONE;
    const int directory = openat(parent->fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0)
        return EXIT_DONE;
    const enum zoo_release release = release_of_files(directory);
    close(directory);
    if (release > search->oldest)
        search->oldest = release;
    return EXIT_DONE;
}

enum zoo_release zoo_release_of(const struct zoo_dir *dir)
{
    struct release_search search = {dir, ZOO_RELEASE_UNKNOWN};
    local_dir_each(&dir->parent, note_release, &search);
    return search.oldest;
}
