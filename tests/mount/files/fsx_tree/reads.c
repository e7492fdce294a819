/* The operations that only look at the tree. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "tests/mount/files/fsx/journal.h"
#include "tests/mount/files/fsx_tree/calls.h"
#include "tests/mount/files/fsx_tree/hosts.h"

enum { HELD_EACH = 3, BROWSED_DIRECTORIES = 4 };

static struct held {
    struct file *file; /* NULL: the slot is free */
    int fd, name;      /* the name that the file had when it was opened */
    bool path_only;
    struct content content; /* that the file had then */
} held[HOSTS][HELD_EACH];

static bool opens_sync;

void reads_must_be_current(void)
{
    opens_sync = true;
}

static int open_to_read(int host, const char *path)
{
    if (opens_sync)
        model_synced(host);
    return open(path, O_RDONLY);
}

/* The kernel does not tell a mount with versions of an open (unseen_opens.sh), so the content is fetched only at the
 * first read. That read fails if the version has been replaced by then. */
static void read_name(int host, int name)
{
    const int fd = open_to_read(host, name_path(host, name, "").text);
    const int error = fd < 0 ? errno : 0;
    struct content seen = {0};
    if (fd >= 0 && !try_read_and_close(fd, &seen)) {
        tell("%s: read f%d fails", host_name(host), name);
        expect("errno of read", model_has_versions(host) && model_may_be_outdated(host, name) ? ESTALE : 0, errno);
        return;
    }
    const struct file *newest = model_file(host, name);
    tell("%s: read f%d: errno %d, %zu bytes; by now it has %zu bytes and %d names", host_name(host), name, error,
         seen.len, newest ? model_content(newest).len : 0, newest ? model_links(newest) : 0);
    if (error)
        expect("errno of open", ENOENT, error);
    expect("the read shows a state that the host may show", 1, model_read_name(host, name, error ? NULL : &seen));
}

void do_read(int host)
{
    read_name(host, (int)chance(NAMES));
}

/* --- descriptors --- */

void do_hold(int host)
{
    struct held *slot = &held[host][chance(HELD_EACH)];
    const int name = some_used_name(host), flags = chance(2) ? O_PATH : O_RDONLY;
    if (name < 0)
        return;
    if (slot->file)
        close(slot->fd);
    host_sync(host);
    *slot = (struct held){model_file(host, name), open(name_path(host, name, "").text, flags), name, flags == O_PATH,
                          model_content(model_file(host, name))};
    tell("%s: hold f%d %s as %d", host_name(host), name, flags == O_PATH ? "by O_PATH" : "open", slot->fd);
    expect("open", 1, slot->fd < 0 ? -1 : 1);
    if (model_has_versions(host)) /* Only this is sure to fetch the content. */
        expect("fstat", 0, fstat(slot->fd, &(struct stat){0}));
}

/* A mount with little memory drops the content of old versions, and then refuses to read them. */
static void check_kept_version(int host, const struct held *slot, int fd)
{
    const bool is_old = !content_equals(slot->content, model_content(slot->file)) || slot->file->left_grant ||
                        !model_is_visible(host, slot->file);
    struct content seen;
    if (fd < 0 || !try_read_and_close(fd, &seen))
        expect("errno for a dropped version", is_old ? ESTALE : 0, errno);
    else
        expect("the descriptor has kept its version", 1, content_equals(seen, slot->content));
}

/* A file that has left the grant may be closed to the team's host, even through a descriptor. The kernel does not
 * tell the mount of an open with O_PATH (unseen_opens.sh), so the host may lack the content of a file that is removed.
 */
void do_reopen(int host)
{
    struct held *slot = &held[host][chance(HELD_EACH)];
    char path[32];
    if (!slot->file)
        return;
    tell("%s: reopen %d, which was f%d and has %d names", host_name(host), slot->fd, slot->name,
         model_links(slot->file));
    snprintf(path, sizeof path, "/proc/self/fd/%d", slot->fd);
    const int fd = open_to_read(host, path);
    if (model_has_versions(host)) {
        check_kept_version(host, slot, fd);
        return;
    }
    const bool lacks_content = fd < 0 && errno == ESTALE && slot->path_only && !model_links(slot->file);
    if (lacks_content || (fd < 0 && host == TEAM && slot->file->left_grant))
        return;
    expect("open", 1, fd < 0 ? -1 : 1);
    const struct content seen = read_and_close(fd);
    tell("it has %zu bytes", seen.len);
    expect("the descriptor shows a version that the host may show", 1, model_read_file(host, slot->file, seen));
}

/* --- directories --- */

static void check_attributes(int host, int name, const struct file *file)
{
    const struct path path = name_path(host, name, "");
    char owner[32] = "";
    struct stat stat;
    expect("lstat", 0, lstat(path.text, &stat));
    expect("st_size", (long)model_content(file).len, stat.st_size);
    expect("st_mode", S_IFREG | file->mode, stat.st_mode);
    expect("st_nlink", model_links(file), (long)stat.st_nlink);
    expect("getxattr", 1, getxattr(path.text, "user.pact.ephemeral_owner", owner, sizeof owner - 1) < 0 ? -1 : 1);
    expect("whether the file is ephemeral", file->ephemeral, strtoull(owner, NULL, 0) != 0);
}

/* Returns a bit for each of the model's names that the listing has. */
static long list_names(DIR *listing)
{
    long names = 0;
    for (const struct dirent *entry; (entry = readdir(listing));)
        if (entry->d_name[0] == 'f')
            names += 1L << strtol(entry->d_name + 1, NULL, 10);
    closedir(listing);
    return names;
}

void check_directory(int host, int directory)
{
    long expected = 0;
    host_sync(host);
    tell("%s: list d%d", host_name(host), directory);
    DIR *listing = opendir(directory_path(host, directory).text);
    expect("errno of opendir", model_sees(host, directory) ? 0 : ENOENT, listing ? 0 : errno);
    if (!listing)
        return;
    const long listed = list_names(listing);
    for (int name = directory * NAMES_EACH; name < (directory + 1) * NAMES_EACH; name++) {
        const struct file *file = model_file(host, name);
        read_name(host, name);
        if (!file)
            continue;
        check_attributes(host, name, file);
        expected += 1L << name;
    }
    expect("the listed names, as bits", expected, listed);
}

void do_list(int host)
{
    check_directory(host, (int)chance(DIRECTORIES));
}

void do_browse(int host)
{
    const size_t directory = chance(BROWSED_DIRECTORIES);
    tell("%s: browse %zu", host_name(host), directory);
    const int fd = open(host_path(host, "team/ballast/%zu/data", directory).text, O_RDONLY);
    expect("open", 1, fd < 0 ? -1 : 1);
    expect("the ballast has bytes", 1, read_and_close(fd).len > 0);
}
