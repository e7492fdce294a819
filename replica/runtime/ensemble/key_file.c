#include "replica/runtime/ensemble/key_file.h"

#include <sodium.h>

/* The file is polled, because change notifications can be missed, also behind a symbolic link. */
enum { KEY_LOOK_MS = 1000 };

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
    replica_wake(replica, 0);
}

static void look_at_file(struct replica *replica)
{
    struct link_keys keys;
    char text[512];
    if (keys_read(replica->key_file, &keys, text, sizeof text) != ERR_OK)
        report(REPORT_WARN, "the keys stay as they were: %s", text);
    else if (!keys.replica || !share_a_key(&replica->keys, &keys))
        report(REPORT_WARN, "the keys stay as they were: %s has none of those in use", replica->key_file);
    else if (!keys_equal(&replica->keys, &keys))
        take_keys(replica, &keys);
    sodium_memzero(&keys, sizeof keys);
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
}
