/* launcher.c - each program in the archive's bin/ is this static program. The kernel finds a loader only by an absolute
 * path, so the launcher starts the archive's own loader with the real program.
 *
 * The build defines PROGRAM, and LIBRARIES as the path of the libraries below the prefix. */
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

static _Noreturn void give_up(const char *path)
{
    fprintf(stderr, PROGRAM ": %s: %s; this program needs the directory lib/ of its archive beside bin/\n", path,
            strerror(errno));
    exit(127);
}

static char *in_libraries(const char *self, const char *name)
{
    char *copy = strdup(self), *path;
    if (copy == NULL || asprintf(&path, "%s/" LIBRARIES "/%s", dirname(dirname(copy)), name) < 0)
        give_up(self);
    free(copy);
    return path;
}

int main(int argc, char **argv)
{
    const char *started = (const char *)getauxval(AT_EXECFN);
    char *self = realpath(started, NULL);
    if (self == NULL || argc < 1)
        give_up(started);
    /* Only pactd gets a variable, because pactd starts no program that could inherit the variable. */
    if (strcmp(PROGRAM, "pactd") == 0)
        setenv("SASL_PATH", in_libraries(self, "sasl2"), 0);
    /* The name of the link that was started chooses the recipe. */
    char *name = strcmp(PROGRAM, "pactfs-recipes") == 0 ? (char *)started : self;
    char *first[] = {argv[0], "--library-path", "$ORIGIN", "--argv0", name, in_libraries(self, PROGRAM)};
    char **all = malloc(sizeof first + (size_t)argc * sizeof *argv);
    if (all == NULL)
        give_up(self);
    memcpy(mempcpy(all, first, sizeof first), argv + 1, (size_t)argc * sizeof *argv);
    /* The process gets the name of this link to the loader. */
    const char *loader = in_libraries(self, "loader/" PROGRAM);
    execv(loader, all);
    give_up(loader);
}
