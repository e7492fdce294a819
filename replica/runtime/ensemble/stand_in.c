#include "replica/runtime/ensemble/stand_in.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/runtime/zookeeper/zk.h"
#include "replica/store/disk_wait.h"

struct stand_in {
    struct replica *replica;
    struct disk_wait wait; /* Its lock protects `runs` too. */
    pthread_cond_t stop;
    pthread_t thread;
    bool runs;
};

void stand_in_act(struct replica *replica, uint64_t waited_ms)
{
    if (clock_ms() - replica->progress.turn_ms < ZAB_PING_MS)
        return;
    zk_stand_in(replica);
    zab_note_disk_wait(replica->ensemble.zab);
    if (replica->ensemble.mesh &&
        zab_is_worth_waiting_for(replica->ensemble.zab, progress_delay_ms(replica), waited_ms))
        mesh_send_beacons(replica->ensemble.mesh);
}

static void *run_stand_in(void *arg)
{
    struct stand_in *stand_in = arg;
    struct disk_wait *wait = &stand_in->wait;
    uint64_t count = 0, begun_ms = 0;
    pthread_setname_np(pthread_self(), "pact-stand-in");
    pthread_mutex_lock(&wait->lock);
    while (stand_in->runs) {
        const uint64_t looked_ms = clock_ms();
        const struct timespec due = clock_at_ms(looked_ms + ZAB_PING_MS);
        pthread_cond_timedwait(&stand_in->stop, &wait->lock, &due);
        if (count != wait->count)
            begun_ms = looked_ms;
        count = wait->count;
        if (wait->is_waiting)
            stand_in_act(stand_in->replica, clock_ms() - begun_ms);
    }
    pthread_mutex_unlock(&wait->lock);
    return NULL;
}

struct stand_in *stand_in_start(struct replica *replica)
{
    if (!replica->ensemble.peer_listen)
        return NULL;
    struct stand_in *stand_in = mem_new(sizeof *stand_in);
    stand_in->replica = replica;
    stand_in->runs = true;
    pthread_mutex_init(&stand_in->wait.lock, NULL);
    condition_init(&stand_in->stop);
    const int failed = pthread_create(&stand_in->thread, NULL, run_stand_in, stand_in);
    assert(!failed);
    disk_wait_watch(&stand_in->wait);
    return stand_in;
}

void stand_in_stop(struct stand_in *stand_in)
{
    if (!stand_in)
        return;
    disk_wait_watch(NULL);
    pthread_mutex_lock(&stand_in->wait.lock);
    stand_in->runs = false;
    pthread_cond_signal(&stand_in->stop);
    pthread_mutex_unlock(&stand_in->wait.lock);
    pthread_join(stand_in->thread, NULL);
    pthread_cond_destroy(&stand_in->stop);
    pthread_mutex_destroy(&stand_in->wait.lock);
    free(stand_in);
}
