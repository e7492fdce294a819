/* Programs whose file no other program uses. */
#include <string.h>

#include "proto/base/number.h"
#include "tests/sim/files/job.h"
#include "tests/sim/mount.h"

static int remove_file(struct job *job)
{
    return call_remove(job->task, job->name, 0);
}

job_step *const job_removes_file[] = {remove_file, NULL};

/* --- random calls on several descriptors, compared with a file in memory ---
 *
 * A fault may lose buffered writes, and only the descriptors that made them report that. After a difference the program
 * therefore closes all descriptors. The difference is a violation if no close fails. */

enum { CHILD_FD = TASK_FDS - 1 };

static void differs(struct job *job, const char *check, const char *what)
{
    trace(job->cluster, "mount %u: %s of %s differs", job->mount->index, what, job->name);
    if (job->model.broken)
        return;
    job->model.broken = host_faults(job->mount->host) == job->faults ? check : "Reported";
    job->model.what = what;
    job->rounds = 0;
}

static void resize_model(struct job *job, size_t size)
{
    if (size < job->model.size)
        memset(job->model.bytes + size, 0, job->model.size - size);
    job->model.size = size;
}

static int open_some(struct job *job, unsigned fd)
{
    static const unsigned kinds[] = {OPEN_READ,
                                     OPEN_WRITE,
                                     OPEN_READ | OPEN_WRITE,
                                     OPEN_WRITE | OPEN_TRUNCATE,
                                     OPEN_READ | OPEN_WRITE | OPEN_TRUNCATE,
                                     OPEN_WRITE | OPEN_APPEND,
                                     OPEN_READ | OPEN_WRITE | OPEN_APPEND};
    const unsigned flags = kinds[pick(job->cluster, sizeof kinds / sizeof kinds[0])];
    trace(job->cluster, "  open %u with flags %u", fd, flags);
    if (flags & OPEN_TRUNCATE)
        resize_model(job, 0);
    return call_open(job->task, fd, job->name, flags);
}

static int write_some(struct job *job, unsigned fd)
{
    const size_t len = (size_t)pick_between(job->cluster, 1, sizeof job->model.written);
    const size_t offset =
        task_flags(job->task, fd) & OPEN_APPEND ? job->model.size : (size_t)pick(job->cluster, MODEL_BYTES / 4);
    if (offset + len > MODEL_BYTES)
        return ERR_OK;
    trace(job->cluster, "  write %zu bytes at %zu to %u", len, offset, fd);
    memset(job->model.written, (int)pick_between(job->cluster, 1, UINT8_MAX), len);
    memcpy(job->model.bytes + offset, job->model.written, len);
    job->model.size = (size_t)number_max(job->model.size, offset + len);
    return call_write(job->task, fd, offset, (struct bytes){job->model.written, len});
}

static int resize_some(struct job *job, unsigned fd)
{
    resize_model(job, chance(job->cluster, 400) ? 0 : (size_t)pick(job->cluster, MODEL_BYTES / 2));
    trace(job->cluster, "  resize %u to %zu", fd, job->model.size);
    return call_ftruncate(job->task, fd, job->model.size);
}

static int read_some(struct job *job, unsigned fd)
{
    uint8_t bytes[MODEL_BYTES];
    const size_t offset = (size_t)pick(job->cluster, job->model.size + 1);
    size_t len = sizeof bytes;
    trace(job->cluster, "  read %u at %zu", fd, offset);
    const int code = call_read(job->task, fd, offset, bytes, &len);
    if (code == ERR_OK && (len != job->model.size - offset || memcmp(bytes, job->model.bytes + offset, len) != 0))
        differs(job, "OneFile", "a read");
    return code;
}

static int stat_some(struct job *job, unsigned fd)
{
    struct node_stat by_name, by_fd;
    trace(job->cluster, "  stat %u", fd);
    call_fstat(job->task, fd, 0, &by_fd);
    const int code = call_stat(job->task, job->name, &by_name);
    if (code == ERR_OK && (by_name.size != job->model.size || by_fd.size != job->model.size))
        differs(job, "OneFile", "the size");
    return code;
}

static int use(struct job *job, unsigned fd)
{
    const unsigned flags = task_flags(job->task, fd);
    const uint64_t kind = pick(job->cluster, 100);
    if (flags & OPEN_WRITE && kind < 45)
        return kind < 35 ? write_some(job, fd) : resize_some(job, fd);
    return flags & OPEN_READ && kind < 85 ? read_some(job, fd) : stat_some(job, fd);
}

static int close_one(struct job *job, unsigned fd)
{
    trace(job->cluster, "  close %u", fd);
    return call_close(job->task, fd, false);
}

static int make_file(struct job *job)
{
    job->rounds = (unsigned)pick_between(job->cluster, 5, 40);
    if (chance(job->cluster, 400))
        return call_create(job->task, 0, job->name, OPEN_WRITE | (chance(job->cluster, 500) ? OPEN_READ : 0));
    job->model.size = MODEL_BYTES / 4;
    memset(job->model.bytes, '.', job->model.size);
    return call_provide(job->task, job->name, 0644, (struct bytes){job->model.bytes, job->model.size});
}

/* A child opens the file, uses its own and its inherited descriptors, and exits while its parent waits. */
static int call_as_child(struct job *job)
{
    const unsigned fd = (unsigned)pick(job->cluster, TASK_FDS);
    if (chance(job->cluster, 300))
        return close_one(job, CHILD_FD);
    return use(job, task_flags(job->task, fd) && chance(job->cluster, 500) ? fd : CHILD_FD);
}

static int call_some(struct job *job)
{
    const unsigned fd = (unsigned)pick(job->cluster, TASK_FDS);
    const uint64_t kind = pick(job->cluster, 100);
    if (!job->rounds)
        return ERR_OK;
    job->rounds--;
    job->next--;
    if (task_flags(job->task, CHILD_FD))
        return call_as_child(job);
    task_fork(job->task, fd == CHILD_FD ? job_new_pid(job) : 0);
    if (!task_flags(job->task, fd))
        return open_some(job, fd);
    if (kind < 15)
        return close_one(job, fd);
    return kind < 20 ? call_fsync(job->task, fd) : use(job, fd);
}

static int close_all(struct job *job)
{
    uint8_t bytes[MODEL_BYTES];
    struct node_stat stat = {0};
    for (unsigned fd = TASK_FDS; fd-- > 0;)
        if (task_flags(job->task, fd))
            return job_repeat(job, close_one(job, fd));
    const size_t size = read_named(check_state(job->cluster), job->name, bytes, sizeof bytes, &stat);
    if (!stat.id || stat.unborn_of || size != job->model.size || memcmp(bytes, job->model.bytes, size) != 0)
        differs(job, "Committed", "the committed file");
    if (job->model.broken)
        violated(job->cluster, job->model.broken, "%s of %s is not as on a local disk, and no call has failed",
                 job->model.what, job->name);
    return ERR_OK;
}

static job_step *const model_steps[] = {make_file, call_some, close_all, NULL};
const struct program_text model_text = {"model", model_steps, job_removes_file};

/* --- a secret is overwritten, and then all may read its file --- */

static const char secret[] = "password", harmless[] = "harmless";

void secret_changed(struct cluster *cluster, const char *name)
{
    char content[sizeof secret] = "";
    struct node_stat stat = {0};
    read_named(check_state(cluster), name, content, sizeof content, &stat);
    if (stat.mode & 04 && memcmp(content, secret, sizeof secret) == 0)
        violated(cluster, "Attributes", "all may read %s, which still has the secret", name);
}

static int provide_secret(struct job *job)
{
    return call_provide(job->task, job->name, 0600, (struct bytes){secret, sizeof secret});
}

static int overwrite_secret(struct job *job)
{
    const int code = call_open(job->task, 0, job->name, OPEN_WRITE | (chance(job->cluster, 500) ? OPEN_TRUNCATE : 0));
    job->pause_us = chance(job->cluster, 300) ? spread(job->cluster, 500 * MS) : 0;
    return code != ERR_OK ? code : call_write(job->task, 0, 0, (struct bytes){harmless, sizeof harmless});
}

static int widen_access(struct job *job)
{
    task_fork(job->task, chance(job->cluster, 500) ? job_new_pid(job) : 0);
    return call_chmod(job->task, job->name, 0644);
}

static int close_secret(struct job *job)
{
    task_fork(job->task, 0);
    return call_close(job->task, 0, false);
}

static int check_mode(struct job *job)
{
    struct node_stat stat = {0};
    char content[sizeof harmless];
    read_named(check_state(job->cluster), job->name, content, sizeof content, &stat);
    if (stat.mode != 0644)
        violated(job->cluster, job_loss_check(job), "%s has mode %o after its close", job->name, stat.mode);
    return ERR_OK;
}

static job_step *const secret_steps[] = {provide_secret, overwrite_secret, widen_access,
                                         close_secret,   check_mode,       NULL};
const struct program_text secret_text = {SECRET_PREFIX, secret_steps, job_removes_file};
