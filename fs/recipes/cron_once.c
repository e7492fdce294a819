/* cron-once: a lock keeps two runs apart, and a mark for the minute stops a host whose clock is a little late. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "fs/recipes/base/name_set.h"
#include "fs/recipes/base/place.h"
#include "fs/recipes/recipes.h"

/* A reader of the job's output gets this long to end, and a new holder of the lock gets it to make its mark. */
enum { PATIENCE_MS = 2000, LOOK_MS = 50 };

/* If the job inherits the lock, the processes which it leaves behind keep the next run out. Returns 0 or an errno. */
static int take_cron_lock(const char *path, bool is_inherited, int *lock)
{
    const int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0666);
    if (fd < 0)
        return errno;
    *lock = fcntl(fd, is_inherited ? F_DUPFD : F_DUPFD_CLOEXEC, FIRST_INHERITED_FD);
    close(fd);
    return *lock >= 0 && flock(*lock, LOCK_EX | LOCK_NB) == 0 ? 0 : errno;
}

static bool is_without_marks(const char *runs)
{
    struct name_set marks = {0};
    const bool is_empty = mounted_sync(runs) == 0 && name_set_list(&marks, runs, NULL) == 0 && marks.count == 0;
    name_set_clear(&marks);
    return is_empty;
}

/* Skipping a run is normal. But a mark lasts for a day, so a holder without one has kept all runs out for that long. */
static int skip_run(const char *runs, const char *lock)
{
    for (unsigned waited_ms = 0; is_without_marks(runs); waited_ms += LOOK_MS) {
        if (waited_ms >= PATIENCE_MS) {
            fail("warning: this run is skipped, and no run has begun for a day; end the holder of %s, which pactctl "
                 "locks shows",
                 lock);
            break;
        }
        pause_ms(LOOK_MS);
    }
    return EXIT_DONE;
}

/* The runs that a leftover process may keep out are silent, so this run tells the operator. */
static void warn_of_heir(int fd, const char *lock)
{
    struct file_data name = {0};
    pid_t heir;
    for (unsigned waited_ms = 0; (heir = runner_find_heir(fd)) != 0 && waited_ms < PATIENCE_MS; waited_ms += LOOK_MS)
        pause_ms(LOOK_MS);
    if (heir != 0 && file_data_load(&name, pathname_format("/proc/%d/comm", heir).text, NAME_MAX) == 0)
        fail("warning: process %d (%.*s) outlives the job and keeps %s; if that process still lives at the next run, "
             "all hosts skip that run; use -o for a job that starts a daemon",
             heir, (int)strcspn(name.at, "\n"), name.at, lock);
    free(name.at);
}

int recipe_cron_once(char **words)
{
    const char *directory;
    char mark[64];
    struct timespec now;
    int fd = -1;
    const bool is_inherited = !take_optional(&words, "-o");
    if (!take_path(&words, "DIRECTORY", &directory) || !take_command(&words))
        return WRONG_ARGUMENTS;
    timespec_get(&now, TIME_UTC);
    strftime(mark, sizeof mark, "{ttl=1d}%FT%H:%M", gmtime(&now.tv_sec));
    const struct pathname runs = pathname_join(directory, "runs"), lock = pathname_join(directory, "lock");
    if (require_mount(directory) != EXIT_DONE || require_directory(runs.text) != EXIT_DONE)
        return EXIT_FAILED;
    const int error = take_cron_lock(lock.text, is_inherited, &fd);
    if (error != 0)
        return error == EWOULDBLOCK ? skip_run(runs.text, lock.text) : fail_on(lock.text, error);
    if (mkdir(pathname_join(runs.text, mark).text, 0777) != 0)
        return errno == EEXIST ? EXIT_DONE : fail_on(runs.text, errno);
    struct job job = {.guard = {.command = words, .leaves_orphans = true}};
    if (job_run(&job, lock.text) && is_inherited)
        warn_of_heir(fd, lock.text);
    return job_end(&job);
}
