#include "fs/mount/files/origin.h"

#include <stdlib.h>
#include <utlist.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/base/handover.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

struct origins {
    struct mutex lock; /* It may be taken under any other. */
    struct origin *list;
};

struct origins *origins_new(void)
{
    struct origins *origins = mem_new(sizeof *origins);
    mutex_init(&origins->lock, RANK_ORIGINS);
    return origins;
}

void origins_free(struct origins *origins)
{
    mutex_destroy(&origins->lock);
    free(origins);
}

static struct origin *add_origin(fuse_req_t req, const struct origin *begun)
{
    struct mount *mount = mount_of(req);
    struct origin *origin = mem_copy(begun, sizeof *begun);
    origin->opener = *fuse_req_ctx(req);
    origin->session = atomic_load(&mount->own_session);
    origin->last_sent = atomic_load(&mount->handover->client.last_number);
    origin->times = (struct origin_times){.opened_wall_ns = clock_wall_ns(), .opened_ns = clock_ns()};
    mutex_lock(&mount->origins->lock);
    DL_APPEND(mount->origins->list, origin);
    mutex_unlock(&mount->origins->lock);
    return origin;
}

struct origin *origin_new(fuse_req_t req, const struct node_stat *file, uint64_t cwd, int flags)
{
    struct origin origin = {.flags = flags, .mode = file->mode};
    return route_find(mount_of(req), file->id, cwd, &origin.route) ? add_origin(req, &origin) : NULL;
}

/* The kernel does not say by which name it has come to the file, so all names are checked. */
struct origin *origin_new_fixed(fuse_req_t req, const struct trail *trail, uint64_t cwd)
{
    struct mount *mount = mount_of(req);
    struct route routes[LIMIT_UNCHECKED_NAMES + TRAIL_ZNODES];
    const size_t links = trail->count - 1;
    size_t count = route_find_all(mount, trail->ids[links], cwd, routes, LIMIT_UNCHECKED_NAMES);
    if (!count)
        return NULL;
    for (size_t i = 0; i < links; i++)
        count += route_find(mount, trail->ids[i], cwd, &routes[count]);
    const struct origin origin = {.route = routes[0],
                                  .is_fixed = true,
                                  .other_routes = mem_copy(routes + 1, (count - 1) * sizeof *routes),
                                  .other_count = count - 1};
    return add_origin(req, &origin);
}

void origin_free(struct mount *mount, struct origin *origin)
{
    if (!origin)
        return;
    mutex_lock(&mount->origins->lock);
    DL_DELETE(mount->origins->list, origin);
    mutex_unlock(&mount->origins->lock);
    route_clear(&origin->route);
    for (size_t i = 0; i < origin->other_count; i++)
        route_clear(&origin->other_routes[i]);
    free(origin->other_routes);
    free(origin);
}

bool origin_is_moot(struct mount *mount, const struct origin *origin)
{
    mutex_lock(&mount->origins->lock);
    const bool moot = origin->broken_here;
    mutex_unlock(&mount->origins->lock);
    return moot;
}

struct origin_times origin_times(struct mount *mount, const struct origin *origin, uint64_t sent_ns)
{
    const struct state *state = client_lock(mount->client);
    mutex_lock(&mount->origins->lock);
    struct origin_times times = origin->times;
    mutex_unlock(&mount->origins->lock);
    times.checked = (struct stamp){state_zxid(state), state_stamp_ns(state)};
    client_unlock(mount->client);
    times.sent_ns = sent_ns;
    times.answered_ns = clock_ns();
    return times;
}

/* An open exchanges no message, so only the clocks can order it against a change. The leader stamped the check during
 * the check's round trip, which bounds how far the leader's clock is ahead. If equal clocks lie within the bounds, the
 * clocks are trusted. Otherwise the upper bound applies, so a change counts as later only if it certainly was. Stamps
 * of two leaders cannot be compared, and stamps stand still after a leader's clock was set back. */
bool origin_came_late(const struct origin_times *times)
{
    const struct stamp changed = times->changed, checked = times->checked;
    if (!changed.zxid || changed.zxid >> 32 != checked.zxid >> 32 || changed.ns >= checked.ns)
        return true;
    const int64_t checked_after_ns = checked.ns - times->opened_wall_ns;
    const int64_t most_ahead_ns = checked_after_ns - (int64_t)(times->sent_ns - times->opened_ns);
    const int64_t least_ahead_ns = checked_after_ns - (int64_t)(times->answered_ns - times->opened_ns);
    const int64_t ahead_ns = least_ahead_ns <= 0 && most_ahead_ns >= 0 ? 0 : most_ahead_ns;
    return changed.ns - ahead_ns <= times->opened_wall_ns;
}

static bool is_on_route(const struct route *route, uint64_t id)
{
    for (size_t i = 0; i < route->depth; i++)
        if (route->ids[i] == id)
            return true;
    return false;
}

static uint64_t end_of_route(const struct state *state, const struct route *route)
{
    struct node_stat stat = {0};
    int code;
    const struct node *node = state_find(state, route_check(route).check.at, &code);
    if (node)
        node_stat(node, &stat);
    return stat.id;
}

uint64_t origin_target(struct mount *mount, const struct origin *origin)
{
    const uint64_t id = end_of_route(client_lock(mount->client), &origin->route);
    client_unlock(mount->client);
    return id;
}

/* A request that was under way at the open may have been committed before the open, and other hosts may have acted on
 * it. The removal of a file whose owner has ended is such a request. */
static bool was_sent_later(const struct origin *origin, const struct changes *own)
{
    return own->session != origin->session || own->number > origin->last_sent;
}

void origins_changed(struct mount *mount, const struct changes *changes, const struct change *change)
{
    struct origin *origin;
    const bool own = changes && changes->session && changes->session == atomic_load(&mount->own_session);
    const struct state *state = client_lock(mount->client);
    const bool stamped = changes && changes->zxid == state_zxid(state);
    mutex_lock(&mount->origins->lock);
    DL_FOREACH(mount->origins->list, origin)
    {
        if (change && !is_on_route(&origin->route, change->id))
            continue;
        const bool broken = end_of_route(state, &origin->route) != origin->route.ids[0];
        if (broken == origin->broken)
            continue;
        origin->broken = broken;
        origin->broken_here |= broken && own && was_sent_later(origin, changes);
        origin->times.changed =
            broken && stamped ? (struct stamp){changes->zxid, state_stamp_ns(state)} : (struct stamp){0};
    }
    mutex_unlock(&mount->origins->lock);
    client_unlock(mount->client);
}
