#include "replica/store/disk_wait.h"

#include <assert.h>
#include <errno.h>

static _Thread_local struct disk_wait *watched;

void disk_wait_watch(struct disk_wait *wait)
{
    watched = wait;
}

static void set_waiting(bool is_waiting)
{
    if (watched == NULL)
        return;
    const int error = errno;
    pthread_mutex_lock(&watched->lock);
    assert(watched->is_waiting != is_waiting);
    watched->is_waiting = is_waiting;
    watched->count += is_waiting;
    pthread_mutex_unlock(&watched->lock);
    errno = error;
}

void disk_wait_begin(void)
{
    set_waiting(true);
}

void disk_wait_end(void)
{
    set_waiting(false);
}
