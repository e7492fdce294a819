/* cron-once: a lock keeps two runs apart, and a mark for the minute stops a host whose clock is a little late. */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "fs/recipes/base/place.h"
#include "fs/recipes/recipes.h"

/* Shell scripts use the lower descriptors for their own files. */
enum { FIRST_INHERITED_FD = 10 };

/* The job inherits the lock, so that the processes which it leaves behind keep the next run out. Returns 0 or an errno.
 */
static int take_inherited_lock(const char *path)
{
    const int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0666);
    if (fd < 0)
        return errno;
    const int inherited = fcntl(fd, F_DUPFD, FIRST_INHERITED_FD);
    close(fd);
    return inherited >= 0 && flock(inherited, LOCK_EX | LOCK_NB) == 0 ? 0 : errno;
}

int recipe_cron_once(char **words)
{
    const char *directory;
    char mark[64];
    struct timespec now;
    if (!take_path(&words, "DIRECTORY", &directory) || !take_command(&words))
        return WRONG_ARGUMENTS;
    timespec_get(&now, TIME_UTC);
    strftime(mark, sizeof mark, "{ttl=1d}%FT%H:%M", gmtime(&now.tv_sec));
    const struct pathname runs = pathname_join(directory, "runs"), lock = pathname_join(directory, "lock");
    if (require_mount(directory) != EXIT_DONE || require_directory(runs.text) != EXIT_DONE)
        return EXIT_FAILED;
    const int error = take_inherited_lock(lock.text);
    if (error != 0)
        return error == EWOULDBLOCK ? EXIT_DONE : fail_on(lock.text, error);
    if (mkdir(pathname_join(runs.text, mark).text, 0777) != 0)
        return errno == EEXIST ? EXIT_DONE : fail_on(runs.text, errno);
    struct job job = {.guard = {.command = words, .leaves_orphans = true}};
    job_run(&job, lock.text);
    return job_end(&job);
}
