#include "replica/runtime/ensemble/key_file.h"

#include <assert.h>
#include <sodium.h>

#include "proto/base/memory.h"
#include "replica/runtime/mounts/principals.h"

/* The file is polled, because change notifications can be missed, also behind a symbolic link. */
enum { KEY_LOOK_MS = 1000 };

enum look_state {
    LOOK_CURRENT,
    LOOK_OUTDATED,  /* The file has changed again, so another look follows. */
    LOOK_ABANDONED, /* The replica has stopped. */
};

/* The file is read in libuv's thread pool, because its file system may hang. One look runs at a time. */
struct key_look {
    uv_work_t work;
    struct replica *replica;
    enum look_state state; /* Only the loop uses it. The thread fills in the rest. */
    int code;
    struct link_keys keys;
    char text[512];
};

static bool share_a_key(const struct link_keys *one, const struct link_keys *other)
{
    struct link_keys older;
    const bool shared = keys_have(one, principal_key_name(other->public_key)) ||
                        (keys_older(other, &older) && keys_have(one, principal_key_name(older.public_key)));
    sodium_memzero(&older, sizeof older);
    return shared;
}

static void take_keys(struct replica *replica, const struct link_keys *keys)
{
    replica->keys = *keys;
    report(REPORT_INFO, "%s has changed: %s", replica->key_file,
           keys->has_older ? "its key counts, and still the one before" : "its key alone counts");
    port_set_keys(replica->mounts.port, keys, clock_ms());
    if (replica->ensemble.mesh)
        mesh_set_keys(replica->ensemble.mesh, keys, clock_ms());
    principals_follow_keys(replica);
    replica_wake(replica, 0);
}

static void judge_keys(struct replica *replica, const struct key_look *look)
{
    if (look->code != ERR_OK)
        report(REPORT_WARN, "the keys stay as they were: %s", look->text);
    else if (!look->keys.replica || !share_a_key(&replica->keys, &look->keys))
        report(REPORT_WARN, "the keys stay as they were: %s has none of those in use", replica->key_file);
    else if (!keys_equal(&replica->keys, &look->keys))
        take_keys(replica, &look->keys);
}

static void look_at_file(struct replica *replica);

static void on_look_work(uv_work_t *work)
{
    struct key_look *look = work->data;
    look->code = keys_read(look->replica->key_file, &look->keys, look->text, sizeof look->text);
}

static void on_look_done(uv_work_t *work, int status)
{
    struct key_look *look = work->data;
    (void)status;
    look->replica->key_look = NULL;
    if (look->state != LOOK_ABANDONED)
        judge_keys(look->replica, look);
    if (look->state == LOOK_OUTDATED)
        look_at_file(look->replica);
    sodium_memzero(&look->keys, sizeof look->keys);
    free(look);
}

static void look_at_file(struct replica *replica)
{
    if (replica->key_look) {
        replica->key_look->state = LOOK_OUTDATED;
        return;
    }
    struct key_look *look = replica->key_look = mem_new(sizeof *look);
    look->work.data = look;
    look->replica = replica;
    const int failed = uv_queue_work(&replica->loop, &look->work, on_look_work, on_look_done);
    assert(!failed);
}

static void on_key_file(uv_fs_poll_t *poll, int status, const uv_stat_t *before, const uv_stat_t *now)
{
    (void)status; /* a file that is gone cannot be read, which is reported */
    (void)before;
    (void)now;
    look_at_file(poll->data);
}

void key_file_watch(struct replica *replica)
{
    if (!replica->key_file)
        return;
    replica->key_poll.data = replica;
    uv_fs_poll_start(&replica->key_poll, on_key_file, replica->key_file, KEY_LOOK_MS);
    look_at_file(replica); /* The file may have changed since the start. */
}

void key_file_leave(struct replica *replica)
{
    uv_fs_poll_stop(&replica->key_poll);
    if (replica->key_look)
        replica->key_look->state = LOOK_ABANDONED;
}
