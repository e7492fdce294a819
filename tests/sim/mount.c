#include "tests/sim/mount.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs/client/client_turn.h"
#include "fs/client/session/learner_handover.h"
#include "proto/base/memory.h"
#include "replica/state/apply/changes.h"
#include "replica/view/view_read.h"
#include "tests/sim/contract.h"
#include "tests/sim/files/files.h"
#include "tests/sim/network.h"
#include "tests/sim/server.h"
#include "tests/sim/tree.h"
#include "tests/sim/view.h"

uint64_t mount_stalled_until(const struct mount *mount)
{
    return mount->process.stalled_us;
}

void mount_stall(struct mount *mount, uint64_t for_us)
{
    mount->process.stalled_us = mount->cluster->now_us + for_us;
    event_put_off(mount->cluster, mount->process.end, mount->process.stalled_us);
    network_end_stalls(mount->cluster, mount->process.end);
}

void mount_goes_on(struct mount *mount)
{
    event_put_off(mount->cluster, mount->process.end, mount->cluster->now_us);
    mount->process.stalled_us = 0;
    mount->freezes = false;
}

/* --- calls of the client --- */

/* Nothing else runs until the caller is done, so the tree stays as it is without the lock. */
const struct state *mount_tree(const struct mount *mount)
{
    const struct state *tree = client_lock(mount->client);
    client_unlock(mount->client);
    return tree;
}

void mount_info(struct mount *mount, struct client_info *info)
{
    struct process *before = process_enter(&mount->process);
    client_info(mount->client, info);
    process_leave(before);
}

void mount_submit(struct mount *mount, const struct request *request, bool overtakes, client_done done, void *arg)
{
    struct process *before = process_enter(&mount->process);
    client_submit_on(mount->client, request, &(struct client_terms){.overtakes = overtakes}, done, arg);
    process_leave(before);
}

void mount_sync(struct mount *mount, client_done done, void *arg)
{
    struct process *before = process_enter(&mount->process);
    client_sync(mount->client, done, arg);
    process_leave(before);
}

/* --- what the client tells --- */

static void see_tree(struct mount *mount, bool replaced)
{
    const struct state *tree = mount_tree(mount);
    if (state_zxid(tree) < mount->position)
        violated(mount->cluster, "Position", "the tree of mount %u goes back from %" PRIx64 " to %" PRIx64,
                 mount->index, mount->position, state_zxid(tree));
    mount->position = state_zxid(tree);
    note(mount->cluster, 'V', mount->position, state_names_here(tree));
    view_moved(mount->view, replaced);
}

static void on_changed(void *arg, const struct changes *changes)
{
    struct mount *mount = arg;
    see_tree(mount, false);
    if (!changes)
        return;
    host_changed(mount, changes);
    view_compare_changed(mount->view, changes);
}

static void on_changes(void *arg, const struct changes *changes)
{
    struct mount *mount = arg;
    told_changes(mount->view, changes);
    programs_see(mount, changes);
}

static void tell_missed(struct mount *mount, struct changes *difference)
{
    if (client_tell_missed(mount->client, difference, on_changes, mount))
        told_rest(mount->view, difference);
    changes_free(difference);
}

static void on_replaced(void *arg)
{
    struct mount *mount = arg;
    trace(mount->cluster, "mount %u has a new tree at %" PRIx64, mount->index, state_zxid(mount_tree(mount)));
    see_tree(mount, true);
    host_changed(mount, NULL);
    if (mount->resumes)
        tell_missed(mount, &(struct changes){0});
    mount->resumes = false;
    mount->reloaded = true;
}

static void on_resync(void *arg, const struct state *before)
{
    struct mount *mount = arg;
    struct changes difference = {0};
    state_diff(before, mount_tree(mount), &difference);
    tell_missed(mount, &difference);
}

static void on_idle(void *arg)
{
    struct mount *mount = arg;
    if (mount->dead)
        return;
    if (mount->reloaded) /* The results that came with the tree have been delivered by now. */
        programs_loaded(mount);
    mount->reloaded = false;
    holds_idle(mount);
}

static void on_state(void *arg, enum client_state state, uint64_t session)
{
    static const char *const names[] = {"connecting", "connected", "suspended", "expired", "closed", "in doubt"};
    struct mount *mount = arg;
    trace(mount->cluster, "mount %u: %s, session %" PRIu64, mount->index, names[state], session);
    if (state == CLIENT_EXPIRED)
        programs_begin(mount);
    if (state == CLIENT_CONNECTED || state == CLIENT_EXPIRED)
        host_session(mount, state == CLIENT_CONNECTED ? session : 0);
    mount->cluster->outcome->counts.expiries += state == CLIENT_EXPIRED && mount->has_programs;
    mount->cluster->outcome->counts.sessions += state == CLIENT_CONNECTED;
}

static struct client_events view_events(struct mount *mount)
{
    return (struct client_events){.arg = mount,
                                  .changed = on_changed,
                                  .replaced = on_replaced,
                                  .changes = on_changes,
                                  .resync = on_resync,
                                  .idle = on_idle};
}

/* --- life --- */

static const char *const *choose_keep(const struct mount *mount)
{
    static const char *const keeps[][3] = {
        {TREE_TOP}, {TREE_TOP "/" TREE_CONF}, {TREE_TOP "/" TREE_CONF "/" TREE_CONF, TREE_TOP "/" TREE_SITE}};
    return chance(mount->cluster, 400) ? keeps[pick(mount->cluster, 3)] : NULL;
}

/* Starts a client. The view's checks say what one before it has left. */
static void start_client(struct mount *mount)
{
    struct cluster *cluster = mount->cluster;
    struct process *before = process_enter(&mount->process);
    char servers[SERVERS_MAX * 24], text[256];
    uint64_t known[VIEW_ASKS], open[VIEW_ASKS];
    size_t len = 0;
    for (unsigned id = 1; id <= cluster->server_count; id++)
        len += (size_t)snprintf(servers + len, sizeof servers - len, "," SERVER_HOST ":%u", CLIENT_PORTS + id);
    struct client_options options = {.servers = servers + 1,
                                     .keys.name = mount->key_name,
                                     .keep = mount->keep,
                                     .content_at_open = mount->content_at_open,
                                     .handover = mount->handover,
                                     .known = known,
                                     .open = open,
                                     .missed_since = mount->position};
    options.view = mount->has_programs || mount->host ? "/" : "";
    options.known_count = view_held(mount->view, SUBSCRIBE_NODE, known);
    options.open_count = view_held(mount->view, SUBSCRIBE_CONTENT, open);
    options.session_timeout_ms = cluster->options.session_ms;
    if (options.session_timeout_ms == 0)
        options.session_timeout_ms = (uint32_t)pick_between(cluster, 2000, 8000);
    options.op_timeout_ms = (uint32_t)pick_between(cluster, 2000, 8000);
    options.grace_ms = options.op_timeout_ms % 2 ? 3 * options.op_timeout_ms : 0;
    if (cluster->options.slow)
        options.grace_ms = 0;
    if (cluster->options.regions || cluster->options.slow) {
        options.session_timeout_ms = DEFAULT_SESSION_TIMEOUT_MS;
        options.op_timeout_ms = DEFAULT_OP_TIMEOUT_MS;
    }
    options.events = view_events(mount);
    options.events.state = on_state;
    int code = client_new(&options, &mount->client, text, sizeof text);
    assert(code == ERR_OK);
    mount->dead = mount->leaving = mount->reloaded = false;
    mount->resumes = mount->position != 0;
    process_wake(&mount->process, pick(cluster, 300 * MS));
    process_leave(before);
}

/* The client closes without a link, on a clock of its own, so that its memory is freed. What it leaves to the next one
 * stays as it was when the process was killed. */
static void stop_client(struct mount *mount, bool closed)
{
    const size_t head_bytes = offsetof(struct client_handover, bytes);
    void *head = mount->handover ? mem_copy(mount->handover, head_bytes) : NULL;
    const uint64_t boot_ms = mount->process.boot_ms;
    struct process *before = process_enter(&mount->process);
    mount->dead = true;
    if (!closed)
        client_begin_close(mount->client);
    for (uint32_t wait_ms; !closed && client_turn(mount->client, &wait_ms);)
        mount->process.boot_ms += wait_ms + 1;
    client_free(mount->client);
    if (head)
        memcpy(mount->handover, head, head_bytes);
    free(head);
    mount->process.boot_ms = boot_ms;
    mount->process.wake_us = 0;
    process_leave(before);
}

static void begin(struct mount *mount)
{
    mount->keep = choose_keep(mount);
    mount->content_at_open = chance(mount->cluster, 850);
    mount->view = view_check_new(mount);
    mount->handover = mount->has_programs ? NULL : mem_new(sizeof *mount->handover);
    mount->position = mount->made_count = 0;
    trace(mount->cluster, "mount %u begins with key %" PRIu64 ", keep %s", mount->index, mount->key_name,
          mount->keep ? mount->keep[0] : "nothing");
    programs_begin(mount);
    if (mount->cluster->files && (mount->has_programs || mount->key_name == KEY_OF_MOUNT))
        files_begin(mount);
    start_client(mount);
}

static void end(struct mount *mount, bool closed)
{
    stop_client(mount, closed);
    files_end(mount);
    view_check_free(mount->view);
    free(mount->handover);
}

static void run(struct process *process)
{
    struct mount *mount = (struct mount *)process;
    uint32_t wait_ms;
    if (client_turn(mount->client, &wait_ms)) {
        leases_check_trust(mount);
        process_wake(process, wait_ms ? (uint64_t)wait_ms * MS : 20);
        return;
    }
    work_forget(mount);
    end(mount, true);
    begin(mount);
}

/* The first mount makes the tree and the grants. With open files, the third one is a host whose worker can be replaced.
 */
static void choose_kind(struct mount *mount)
{
    struct cluster *cluster = mount->cluster;
    mount->has_programs = mount->index < 2 || cluster->options.grants || cluster->options.regions ||
                          cluster->options.slow || cluster->options.ambushes || chance(cluster, 350);
    if (cluster->files && mount->index == 2 && !cluster->options.grants) {
        mount->has_programs = false;
        return;
    }
    if (cluster->options.grants && mount->index > 0)
        mount->key_name = KEY_TEAM;
    else if (!mount->has_programs && chance(cluster, 800))
        mount->key_name = chance(cluster, 500) ? KEY_CREW : KEY_USER;
}

struct mount *mount_new(struct cluster *cluster, unsigned index)
{
    struct mount *mount = mem_new(sizeof *mount);
    mount->process = (struct process){.cluster = cluster, .end = SERVERS_MAX + index, .run = run};
    mount->process.drift_ppm = (int64_t)pick(cluster, 10001) - 5000;
    mount->process.boot_ms = pick_between(cluster, 1000, 1000000);
    mount->cluster = cluster;
    mount->index = index;
    mount->think_us = cluster_pause_us(cluster, 80, 500);
    choose_kind(mount);
    begin(mount);
    work_begin(mount);
    holds_begin(mount);
    if (cluster->options.members)
        mount_watch_members(mount);
    return mount;
}

/* The checks of a view do not know the grants of a script's own keys. */
static void start_idle_client(struct mount *mount, const char *servers)
{
    view_check_free(mount->view);
    mount->view = mount->key_name == KEY_OF_MOUNT && !mount->asks_only ? view_check_new(mount) : NULL;
    mount->position = 0;
    const struct client_options options = {.servers = servers,
                                           .view = mount->asks_only ? NULL : "/",
                                           .asks_only = mount->asks_only,
                                           .keys.name = mount->key_name,
                                           .events = mount->view ? view_events(mount) : (struct client_events){0}};
    char text[256];
    struct process *before = process_enter(&mount->process);
    const int code = client_new(&options, &mount->client, text, sizeof text);
    assert(code == ERR_OK);
    mount->dead = false;
    process_wake(&mount->process, 0);
    process_leave(before);
}

struct mount *mount_add_idle(struct cluster *cluster, const char *servers)
{
    assert(cluster->mount_count < MOUNTS_MAX);
    const unsigned index = cluster->mount_count++;
    struct mount *mount = cluster->mounts[index] = mem_new(sizeof *mount);
    mount->process = (struct process){.cluster = cluster, .end = SERVERS_MAX + index, .run = run, .boot_ms = 1000};
    mount->cluster = cluster;
    mount->index = index;
    start_idle_client(mount, servers);
    mount_watch_members(mount);
    return mount;
}

void mount_restart_idle(struct mount *mount, const char *servers, uint64_t key_name)
{
    stop_client(mount, false);
    mount->key_name = key_name;
    start_idle_client(mount, servers);
}

void mount_free(struct mount *mount)
{
    end(mount, false);
    free(mount);
}

void mount_dies(struct mount *mount)
{
    trace(mount->cluster, "mount %u dies and begins anew", mount->index);
    work_forget(mount);
    end(mount, false);
    begin(mount);
}

void mount_replace_worker(struct mount *mount)
{
    if (mount->leaving)
        return;
    trace(mount->cluster, "mount %u gets a new worker", mount->index);
    work_forget(mount);
    stop_client(mount, false);
    host_lose_worker(mount);
    start_client(mount);
}

void mount_leaves(struct mount *mount)
{
    if (mount->leaving)
        return;
    trace(mount->cluster, "mount %u closes its session", mount->index);
    struct process *before = process_enter(&mount->process);
    mount->leaving = true;
    programs_begin(mount);
    client_begin_close(mount->client);
    process_leave(before);
}

/* A key whose directories were removed is refused, so such a mount owes nothing until it has had a grant for long. */
void mount_settled(struct mount *mount, uint64_t since_us, uint64_t committed)
{
    struct cluster *cluster = mount->cluster;
    const bool has_access = secrets_open_since(check_secrets(cluster), mount->key_name) <= committed;
    const bool must_write = mount->has_programs || (cluster->options.combined && has_access);
    if (must_write && mount->done_called_us < since_us)
        violated(cluster, "Liveness", "no write of mount %u was committed since all is well", mount->index);
    if (cluster->options.ambushes && work_has_failed_sync(mount, since_us))
        violated(cluster, "Liveness", "a sync of mount %u has failed although all is well", mount->index);
    files_settled(mount);
    if (mount->position < committed && has_access)
        violated(cluster, "Liveness", "mount %u stands at %" PRIx64 ", but %" PRIx64 " was committed long ago",
                 mount->index, mount->position, committed);
}
