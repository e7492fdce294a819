#include "fs/recipes/base/bash.h"

#include <elf.h>
#include <fcntl.h>
#include <paths.h>
#include <unistd.h>

#include "fs/recipes/base/files.h"
#include "proto/base/memory.h"

#define BASH_PATH "/bin/bash"

static bool is_executable_file(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && S_ISREG(status.st_mode) && access(path, X_OK) == 0;
}

/* Searches as execvp does. */
static bool locate_command(const char *name, struct pathname *path)
{
    *path = pathname_format("%s", name);
    if (strchr(name, '/') != NULL)
        return true;
    const char *directories = getenv("PATH");
    for (const char *at = directories != NULL ? directories : _PATH_DEFPATH;; at++) {
        const int len = (int)strcspn(at, ":");
        *path = pathname_format("%.*s%s%s", len, at, len > 0 ? "/" : "", name);
        if (is_executable_file(path->text))
            return true;
        at += len;
        if (*at == '\0')
            return false;
    }
}

/* bash tries to execute the file first, so a program of another format runs too. */
static bool lacks_interpreter(const char *path)
{
    char start[SELFMAG] = "";
    const int fd = is_executable_file(path) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return false;
    const ssize_t len = read(fd, start, sizeof start);
    close(fd);
    return len > 0 && memcmp(start, "#!", strlen("#!")) != 0 && memcmp(start, ELFMAG, SELFMAG) != 0;
}

char **bash_wrap(char *const *command)
{
    struct pathname path;
    /* No builtin or function has a blank in its name, and fail_to_execute has advice for such a word. */
    if (locate_command(command[0], &path) ? !lacks_interpreter(path.text) : strchr(command[0], ' ') != NULL)
        return NULL;
    const bool is_in_path = locate_command("bash", &path);
    if (!is_in_path && !is_executable_file(BASH_PATH))
        return NULL;
    char *const prefix[] = {is_in_path ? "bash" : BASH_PATH, "-c", "\"$@\"", "bash"};
    size_t count = 0;
    while (command[count] != NULL)
        count++;
    char **words = mem_new(sizeof prefix + (count + 1) * sizeof *words);
    memcpy(mempcpy(words, prefix, sizeof prefix), command, count * sizeof *words);
    return words;
}
