#include "fs/recipes/queue_claim.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "fs/recipes/base/mounted.h"
#include "fs/recipes/base/outage.h"
#include "fs/recipes/base/own_session.h"
#include "fs/recipes/base/place.h"
#include "proto/base/hash_table.h"

enum { MARK_POLL_MS = 100 };

static struct flock claim_mark(const char *name, short type)
{
    unsigned hash;
    HASH_VALUE(name, (unsigned)strlen(name), hash);
    return (struct flock){.l_type = type, .l_whence = SEEK_SET, .l_start = hash % INT32_MAX, .l_len = 1};
}

static int set_claim_mark(const struct claimant *claimant, const char *name, short type)
{
    const struct flock mark = claim_mark(name, type);
    return fcntl(claimant->marks, F_OFD_SETLK, &mark) == 0 ? 0 : errno;
}

static int open_claimant(struct claimant *claimant)
{
    if (claimant->marks >= 0)
        return 0;
    claimant->shared_lock = open(pathname_join(claimant->claims, ".pact/data").text, O_RDONLY | O_CLOEXEC);
    if (claimant->shared_lock >= 0 && flock(claimant->shared_lock, LOCK_SH) == 0)
        claimant->marks = open(claimant->claims, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (claimant->marks >= 0)
        return 0;
    const int error = errno;
    claimant_close(claimant);
    return error;
}

static int create_claim(const struct claimant *claimant, const char *name)
{
    int error = set_claim_mark(claimant, name, F_RDLCK);
    if (error == 0 && mkdir(owned_path(claimant->claims, name).text, 0777) != 0) {
        error = errno;
        set_claim_mark(claimant, name, F_UNLCK);
    }
    return error;
}

static bool has_running_job(const char *claim)
{
    uint64_t token;
    return mounted_number(claim, "user.pact.lock_zxid", &token) == 0 && token != 0;
}

/* Another worker's mark may be for a mkdir that will fail, so the wait lasts until the mark goes or a job runs. */
static int remove_late_claim(const struct claimant *claimant, const char *name)
{
    const struct pathname claim = pathname_join(claimant->claims, name);
    struct stat status;
    while (stat(claim.text, &status) == 0 && !has_running_job(claim.text) && session_owns(claim.text)) {
        struct flock mark = claim_mark(name, F_WRLCK);
        if (fcntl(claimant->marks, F_OFD_GETLK, &mark) != 0)
            return errno;
        if (mark.l_type == F_UNLCK)
            return outage_remove(claim.text, &status);
        pause_ms(MARK_POLL_MS);
    }
    return 0;
}

int claimant_take(struct claimant *claimant, const char *name)
{
    for (bool has_timed_out = false;;) {
        int error = open_claimant(claimant);
        if (error == 0 && has_timed_out)
            error = remove_late_claim(claimant, name);
        if (error == 0)
            error = create_claim(claimant, name);
        if (is_outage_errno(error))
            claimant_close(claimant);
        if (!outage_wait(claimant->claims, error))
            return error;
        has_timed_out |= error == ETIMEDOUT;
    }
}

int claimant_release(const struct claimant *claimant, const char *name)
{
    const int error = place_remove(pathname_join(claimant->claims, name).text);
    set_claim_mark(claimant, name, F_UNLCK);
    return error;
}

void claimant_close(struct claimant *claimant)
{
    if (claimant->shared_lock >= 0)
        close(claimant->shared_lock);
    if (claimant->marks >= 0)
        close(claimant->marks);
    claimant->shared_lock = claimant->marks = -1;
}
