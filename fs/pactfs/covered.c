#include "fs/pactfs/covered.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"

bool is_covered_by(const char *path, const char *mountpoint)
{
    const size_t len = strlen(mountpoint);
    char real[PATH_MAX];
    for (size_t end = 1; path[end - 1] != '\0'; end++) {
        if (path[end] != '/' && path[end] != '\0')
            continue;
        char *step = mem_copy(path, end);
        const bool exists = realpath(step, real) != NULL;
        free(step);
        if (exists && strncmp(real, mountpoint, len) == 0 && (real[len] == '\0' || real[len] == '/'))
            return true;
    }
    return false;
}
