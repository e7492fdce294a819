#include "fs/pactctl/setup/local_path.h"

#include "proto/base/memory.h"

char *local_path_resolve(const char *path)
{
    char *head = mem_text(path), *real, *slash;
    while ((real = realpath(head, NULL)) == NULL && (slash = strrchr(head, '/')) != NULL)
        *slash = '\0';
    char *resolved = real != NULL ? mem_format("%s%s", real, path + strlen(head)) : mem_text(path);
    free(real);
    free(head);
    return resolved;
}

bool local_path_is_in(const char *path, const char *directory)
{
    const size_t len = strlen(directory);
    return strncmp(path, directory, len) == 0 && (path[len] == '\0' || path[len] == '/');
}
