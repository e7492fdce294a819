/* Programs that share a file of their own with another process or another host. A fault may lose buffered writes, so
 * only a run without a fault is judged. */
#include <string.h>

#include "tests/sim/files/job.h"
#include "tests/sim/mount.h"

enum { OWN_FD, OTHER_FD };

static void expect_text(struct job *job, const char *check, const char *got, size_t len, const char *expected)
{
    if (host_faults(job->mount->host) == job->faults && (len != strlen(expected) || memcmp(got, expected, len) != 0))
        violated(job->cluster, check, "%s has %zu bytes that are not \"%s\"", job->name, len, expected);
}

static void expect_committed(struct job *job, const char *check, const char *expected)
{
    char text[MODEL_BYTES];
    expect_text(job, check, text, read_named(check_state(job->cluster), job->name, text, sizeof text, NULL), expected);
}

static int provide_dots(struct job *job)
{
    return call_provide(job->task, job->name, 0644, bytes_of_text("...."));
}

static int open_in_place(struct job *job)
{
    return call_open(job->task, OWN_FD, job->name, OPEN_READ | OPEN_WRITE);
}

static int close_own(struct job *job)
{
    return call_close(job->task, OWN_FD, false);
}

/* --- a worker writes for a process, which then writes and is killed --- */

static int let_worker_write(struct job *job)
{
    task_fork(job->task, job_new_pid(job));
    int code = call_open(job->task, OTHER_FD, job->name, OPEN_WRITE);
    if (code == ERR_OK)
        code = call_write(job->task, OTHER_FD, 1, bytes_of_text("w"));
    task_fork(job->task, 0);
    return code;
}

static int read_and_announce(struct job *job)
{
    char text[MODEL_BYTES];
    size_t len = sizeof text;
    const int code = call_read(job->task, OWN_FD, 0, text, &len);
    if (code != ERR_OK)
        return code;
    expect_text(job, "OneFile", text, len, ".w..");
    return call_announce(job->task);
}

static int end_worker(struct job *job)
{
    expect_committed(job, "Announced", ".w..");
    return call_close(job->task, OTHER_FD, false);
}

static int write_and_die(struct job *job)
{
    const int code = call_write(job->task, OWN_FD, 3, bytes_of_text("p"));
    return code != ERR_OK ? code : call_close(job->task, OWN_FD, true);
}

static int check_survivors(struct job *job)
{
    expect_committed(job, "Killed", ".w.p");
    return ERR_OK;
}

static job_step *const worker_steps[] = {provide_dots, open_in_place, let_worker_write, read_and_announce,
                                         end_worker,   write_and_die, check_survivors,  NULL};
const struct program_text worker_text = {"worker", worker_steps, job_removes_file};

/* --- another host writes after a bare truncation, and after fallocate --- */

static int empty_quietly(struct job *job)
{
    job->pause_us = chance(job->cluster, 200) ? spread(job->cluster, 500 * MS) : 0;
    return call_open(job->task, OWN_FD, job->name, OPEN_WRITE | OPEN_TRUNCATE);
}

static int append_elsewhere(struct job *job)
{
    return call_edit_elsewhere(job->task, job->name, (struct edit){EDIT_APPEND, 0, bytes_of_text("a")});
}

static int reserve_part(struct job *job)
{
    expect_committed(job, "Later", "a");
    const int code = call_fallocate(job->task, OWN_FD, 2);
    return code != ERR_OK ? code
                          : call_edit_elsewhere(job->task, job->name, (struct edit){EDIT_PUT, 1, bytes_of_text("bc")});
}

static int check_parts(struct job *job)
{
    expect_committed(job, "Later", "abc");
    return ERR_OK;
}

static job_step *const part_steps[] = {provide_dots, empty_quietly, append_elsewhere, close_own, open_in_place,
                                       reserve_part, close_own,     check_parts,      NULL};
const struct program_text part_text = {"part", part_steps, job_removes_file};
