#include "fs/recipes/local/mirror.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "fs/recipes/base/name_set.h"
#include "fs/recipes/base/place.h"

/* Returns the open directory. Returns -1 and sets errno on failure. */
static int make_mirror_directory(int above, const char *name, mode_t mode)
{
    return mkdirat(above, name, mode) == 0 ? openat(above, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
}

/* Returns the open directory with a symlink for each neighbour of `path`. Returns -1 and sets errno on failure. */
static int mirror_neighbours(int above, const char *name, const char *path, const char *root)
{
    const struct pathname directory = pathname_parent(path);
    struct name_set names = {0};
    const int fd = make_mirror_directory(above, name, 0755);
    if (fd < 0)
        return -1;
    int error = 0;
    name_set_list(&names, directory.text, NULL); /* A directory that may only be searched shows no neighbours. */
    for (size_t i = 0; i < names.count && error == 0; i++) {
        const struct pathname target = pathname_join(directory.text, name_set_at(&names, i));
        if (strcmp(target.text, path) != 0 && strcmp(target.text, root) != 0 &&
            symlinkat(target.text, fd, name_set_at(&names, i)) != 0)
            error = errno;
    }
    name_set_clear(&names);
    if (error == 0)
        return fd;
    close(fd);
    errno = error;
    return -1;
}

int mirror_create(const char *root, const char *file, struct pathname *shown)
{
    struct pathname name = random_uuid();
    *shown = pathname_format("%s/%s%s", root, name.text, file);
    int above = make_mirror_directory(AT_FDCWD, root, 0711), error = above < 0 ? errno : 0;
    for (size_t len = 0; file[len] != '\0' && error == 0;) {
        len += 1 + strcspn(file + len + 1, "/");
        const struct pathname step = pathname_format("%.*s", (int)len, file);
        const int fd = mirror_neighbours(above, name.text, step.text, root);
        error = fd < 0 ? errno : 0;
        if (above >= 0)
            close(above);
        above = fd;
        name = pathname_last(step.text);
    }
    if (above >= 0)
        close(above);
    return error;
}

/* Descriptors keep the removal inside the mirror, even if another user replaces a directory with a symlink. */
static void remove_mirrored(int above, const char *name)
{
    if (unlinkat(above, name, 0) == 0 || errno != EISDIR)
        return;
    const int fd = openat(above, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *listing = fd >= 0 ? fdopendir(fd) : NULL;
    if (listing == NULL)
        return;
    for (const struct dirent *entry; (entry = readdir(listing)) != NULL;)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            remove_mirrored(fd, entry->d_name);
    closedir(listing);
    unlinkat(above, name, AT_REMOVEDIR);
}

void mirror_remove(const char *root)
{
    remove_mirrored(AT_FDCWD, root);
}
