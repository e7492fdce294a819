/* Starts and stops a mount. The order at start is: client, tree, FUSE session, its loop in a thread, first answer,
 * ghosts. With -o bg or -o wait the FUSE session comes first. The order at stop is: ghosts (while the mount still
 * answers), the mountpoint, the loop, the session with the replicas, and last the kernel's descriptor, which the
 * session's final results still need. */
#include "fs/mount/session/start.h"

#include <errno.h>
#include <linux/fuse.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "fs/client/servers.h"
#include "fs/mount/base/handover.h"
#include "fs/mount/base/log.h"
#include "fs/mount/base/pages.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/unused.h"
#include "fs/mount/control/calls.h"
#include "fs/mount/control/control.h"
#include "fs/mount/control/template.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/files/content.h"
#include "fs/mount/files/file.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/files/origin.h"
#include "fs/mount/files/route.h"
#include "fs/mount/files/writeback.h"
#include "fs/mount/locks/lock.h"
#include "fs/mount/ops/close_to_open.h"
#include "fs/mount/ops/commit/commit.h"
#include "fs/mount/ops/common/rules.h"
#include "fs/mount/ops/orphans.h"
#include "fs/mount/past/past.h"
#include "fs/mount/processes/author.h"
#include "fs/mount/processes/backups.h"
#include "fs/mount/processes/fdtable.h"
#include "fs/mount/processes/fence.h"
#include "fs/mount/processes/holder.h"
#include "fs/mount/processes/owner.h"
#include "fs/mount/processes/record.h"
#include "fs/mount/session/attach.h"
#include "fs/mount/session/resend.h"
#include "fs/mount/session/serving.h"
#include "fs/mount/versions/versions.h"
#include "proto/base/memory.h"
#include "proto/codec.h"
#include "replica/os/clock.h"

enum {
    FUSE_THREADS = 4,
    WAKE_MS = 10,
    INIT_LOOKS = 10000, /* Each takes 1 ms. The kernel sends INIT as soon as it has mounted. */
    EMBEDDED_START_MS = 60000,
    PROBE_MS = 1000,
    LISTEN_MS = 150, /* With cache=FILE, a server that takes longer to accept a connection counts as down. */
    REFUSAL_PAUSE_MS = 500,
    FINAL_REFUSALS = 10,
};

/* --- the FUSE session --- */

/* Every reply passes here. The first one, to INIT, gets the flags that libfuse cannot express. The reply to a replayed
 * INIT is dropped, because a previous worker has answered it. */
static ssize_t send_reply(int fd, struct iovec *iov, int count, void *userdata)
{
    struct serving *serving = userdata;
    struct mount *mount = &serving->mount;
    const bool is_first = !mount->init_patched;
    if (is_first && serving->replays_init) {
        mount->init_patched = true;
        return (ssize_t)iov[0].iov_len + (ssize_t)iov[1].iov_len;
    }
    if (is_first && count == 2 && iov[1].iov_len == sizeof(struct fuse_init_out)) {
        attach_complete_init(iov[1].iov_base);
        mount->init_patched = true;
    }
    const uint64_t unique = ((const struct fuse_out_header *)iov[0].iov_base)->unique;
    if (!unique) /* A notification has none. */
        return writev(fd, iov, count);
    pages_note_reply(mount->pages, unique);
    readers_replying(&serving->readers);
    const ssize_t sent = writev(fd, iov, count);
    if (is_first)
        atomic_store(&serving->init_answered, true);
    return sent;
}

static ssize_t receive_request(int fd, void *at, size_t len, void *userdata)
{
    struct serving *serving = userdata;
    ssize_t got = (ssize_t)early_take(serving->early, at, len);
    if (!got) {
        readers_await(&serving->readers, fd);
        got = resume_receive(fd, at, len, userdata);
    }
    if (got >= (ssize_t)sizeof(struct fuse_in_header))
        readers_received(&serving->readers, ((const struct fuse_in_header *)at)->pid);
    if (got > 0) {
        calls_count(serving->mount.calls, at, (size_t)got);
        pages_note_request(serving->mount.pages, at, (size_t)got);
    }
    return got;
}

/* From here on the kernel's calls wait for us. */
static int attach_mount(struct serving *serving, char *text, size_t text_len)
{
    if (serving->device < 0)
        serving->device = serving->options->attach();
    if (serving->device >= 0)
        return ERR_OK;
    return error_say(ERR_IO, text, text_len, "cannot mount at %s", serving->options->mountpoint);
}

static int open_session(struct serving *serving, char *text, size_t text_len)
{
    struct mount *mount = &serving->mount;
    static const struct fuse_custom_io io = {.writev = send_reply, .read = receive_request};
    int code = attach_mount(serving, text, text_len);
    if (code != ERR_OK)
        return code;
    mount->session = attach_session(serving->options, mount);
    if (mount->session && attach_mounted(mount->session, serving->device)) {
        fuse_session_destroy(mount->session);
        mount->session = NULL;
    }
    if (!mount->session)
        return error_say(ERR_IO, text, text_len, "cannot serve the mount at %s", mount->mountpoint);
    readers_init(&serving->readers);
    int error = -fuse_session_custom_io(mount->session, &io, serving->device);
    if (error)
        return error_say(ERR_IO, text, text_len, "cannot serve the mount at %s: %s", mount->mountpoint,
                         strerror(error));
    serving->replays_init = atomic_load(&mount->handover->init_len);
    return serving->replays_init ? resume_init(mount) : ERR_OK;
}

/* Mounts before the tree has arrived, so that nothing is written to the directory below. */
static int start_early(struct serving *serving, char *text, size_t text_len)
{
    struct mount *mount = &serving->mount;
    atomic_store(&mount->handover->early, true);
    const int code = open_session(serving, text, text_len);
    if (code != ERR_OK)
        return code;
    if (serving->replays_init)
        resume_resend(mount);
    serving->early = early_start(mount, &serving->options->covered);
    return serving->early ? ERR_OK : error_say(ERR_TOO_MANY, text, text_len, "cannot start a thread");
}

/* SIGUSR2 only interrupts the loop's wait. */
static void on_wake(int number)
{
    (void)number;
}

static void *run_loop(void *arg)
{
    struct serving *serving = arg;
    struct fuse_loop_config *config = fuse_loop_cfg_create();
    fuse_loop_cfg_set_clone_fd(config, 0);
    fuse_loop_cfg_set_max_threads(config, FUSE_THREADS);
    fuse_loop_cfg_set_idle_threads(config, FUSE_THREADS);
    fuse_session_loop_mt(serving->mount.session, config);
    fuse_loop_cfg_destroy(config);
    serving->options->ended(serving->options->arg);
    return NULL;
}

static void end_loop(struct serving *serving)
{
    if (!serving->looping)
        return;
    fuse_session_exit(serving->mount.session);
    for (;;) {
        const struct timespec until = clock_at_ns((uint64_t)clock_wall_ns() + WAKE_MS * UINT64_C(1000000));
        pthread_kill(serving->loop, SIGUSR2);
        if (!pthread_timedjoin_np(serving->loop, NULL, &until))
            break;
    }
    serving->looping = false;
}

/* --- start --- */

/* Waits for the tree for at most op_timeout. It waits longer while a big tree is still arriving, and for an embedded
 * replica. */
static int wait_a_while(struct serving *serving, char *text, size_t text_len)
{
    uint32_t given_ms = serving->options->op_timeout_ms, wait_ms = given_ms ? given_ms : DEFAULT_OP_TIMEOUT_MS;
    if (serving->options->embedded && wait_ms < EMBEDDED_START_MS)
        wait_ms = EMBEDDED_START_MS;
    int code = client_wait_ready(serving->mount.client, wait_ms);
    if (code != ERR_OK)
        snprintf(text, text_len, "%s: %s", serving->options->name, client_ready_text(&serving->options->keys, code));
    return code;
}

/* Returns whether each of the servers can be reached, even if it refuses us. */
static bool all_servers_answer(const struct mount_options *options)
{
    struct servers servers;
    struct buffer reply = {0};
    char text[256];
    bool all = servers_parse(&servers, options->servers, 0, text, sizeof text) == ERR_OK;
    for (size_t i = 0; all && i < servers.count; i++) {
        const int code = client_status(servers.list[i].address, &options->keys, PROBE_MS, &reply, text, sizeof text);
        all = code != ERR_UNREACHABLE;
    }
    buffer_free(&reply);
    return all;
}

/* Returns whether waiting may mend the error. With -o wait a refusal is final only if no server is missing: a replica
 * that was down when the key was issued refuses the key until it has caught up with the others. */
static bool may_pass(const struct mount_options *options, int code)
{
    if (code == ERR_UNREACHABLE || code == ERR_NO_QUORUM)
        return true;
    return options->patience == MOUNT_WAITS && (code == ERR_TOO_MANY || !all_servers_answer(options));
}

/* Waits for the tree as long as that may help. A missing server may have come up just after the client was refused, so
 * the client gets time to try that server before a refusal counts. */
static int wait_unless_refused(struct serving *serving, char *text, size_t text_len)
{
    int code;
    for (unsigned refusals = 0; (code = wait_a_while(serving, text, text_len)) != ERR_OK;) {
        refusals = may_pass(serving->options, code) ? 0 : refusals + 1;
        if (refusals > FINAL_REFUSALS)
            break;
        nanosleep(&(struct timespec){.tv_nsec = REFUSAL_PAUSE_MS * 1000000L}, NULL);
    }
    return code;
}

/* Waits for the tree. If programs already use the mount, their calls wait as long as the outage lasts. An embedded
 * replica is the exception, since only this process could end its outage. */
static int wait_for_tree(struct serving *serving, char *text, size_t text_len)
{
    const struct mount_options *options = serving->options;
    const int code = wait_a_while(serving, text, text_len);
    if (code == ERR_OK || options->embedded)
        return code;
    if (!options->in_use && !(serving->early && may_pass(options, code)))
        return code;
    log_line("%s; the mount at %s waits", text, options->mountpoint);
    atomic_store(&serving->in_use, true);
    if (!options->in_use && options->patience == MOUNT_WAITS)
        return wait_unless_refused(serving, text, text_len);
    serving->backgrounded = !options->in_use;
    if (serving->backgrounded)
        options->waits(options->arg);
    client_await_ready(serving->mount.client);
    return ERR_OK;
}

/* Returns the ids of the inodes that the previous worker had given to the kernel. The caller frees the array. */
static uint64_t *find_known(const struct mount *mount, size_t *count)
{
    size_t capacity = 0;
    uint64_t *known = NULL;
    *count = 0;
    for (uint64_t id = 0; handover_left(mount->handover) && inodes_next_left(mount->inodes, &id);) {
        known = mem_reserve(known, &capacity, *count + 1, sizeof *known);
        known[(*count)++] = id;
    }
    return known;
}

/* Returns the inodes that are open through the previous worker's handles. The caller frees the array. */
static uint64_t *find_open(struct handover *handover, size_t *count)
{
    size_t capacity = 0;
    uint64_t *open = NULL;
    *count = 0;
    for (size_t i = 0; i < LIMIT_HANDLES && handover_left(handover); i++) {
        if (!atomic_load(&handover->handles[i].fh))
            continue;
        open = mem_reserve(open, &capacity, *count + 1, sizeof *open);
        open[(*count)++] = handover->handles[i].ino;
    }
    return open;
}

/* Takes over `saved`, which may be NULL. */
static int open_client(struct serving *serving, struct state *saved, char *text, size_t text_len)
{
    const struct mount_options *options = serving->options;
    size_t known_count, open_count;
    uint64_t *known = find_known(&serving->mount, &known_count);
    uint64_t *open = find_open(options->handover, &open_count);
    struct client_options client = {
        .servers = options->servers,
        .keys = options->keys,
        .key_file = options->key_file,
        .session_timeout_ms = options->session_timeout_ms,
        .op_timeout_ms = options->op_timeout_ms,
        .previous = atomic_load(&options->handover->client.session) ? NULL : record_previous(serving->mount.record),
        .view = options->root,
        .view_id = handover_left(options->handover) ? options->handover->root : 0,
        .keep = options->keep,
        .known = known,
        .known_count = known_count,
        .open = open,
        .open_count = open_count,
        .missed_since = backlog_open(&serving->backlog, &serving->mount, saved),
        .saved = saved,
        .content_at_open = true,
        .unknown_hosts = true,
        .handover = &options->handover->client,
        .events = told_events(serving),
    };
    int code = client_open(&client, &serving->mount.client, text, text_len);
    free(known);
    free(open);
    return code;
}

/* Finds the znode of root=/sub. */
static int look_up_root(const struct state *state, const char *path, uint64_t *id)
{
    struct node_stat stat;
    int code = ERR_OK;
    path += strspn(path, "/");
    size_t len = strlen(path);
    while (len && path[len - 1] == '/')
        len--;
    const struct node *node = state_find(state, (struct where){ROOT_ID, {path, len}}, &code);
    if (!node)
        return code != ERR_OK ? code : ERR_NO_NODE;
    node_stat(node, &stat);
    *id = stat.id;
    return stat.kind == KIND_DIRECTORY ? ERR_OK : ERR_NOT_DIR;
}

/* --- the first tree --- */

static const char *check_saved(const struct serving *serving, const struct saved *saved)
{
    static const uint8_t unknown[CLUSTER_ID_BYTES];
    const struct mount *mount = &serving->mount;
    struct client_info info = {0};
    uint64_t root;
    if (mount->client)
        client_info(mount->client, &info);
    if (memcmp(info.cluster, unknown, sizeof unknown) != 0 &&
        memcmp(info.cluster, state_cluster(saved->view), sizeof info.cluster) != 0)
        return "the file was saved from another cluster";
    if (info.refusal == ERR_BAD_KEY || info.refusal == ERR_ACCESS)
        return "a replica refuses the key";
    if (look_up_root(saved->view, serving->options->root, &root) != ERR_OK || root != saved->root)
        return "the file was saved with another root";
    if (handover_left(mount->handover) && state_zxid(saved->view) != atomic_load(&mount->handover->announced))
        return "the file has changed since the mount began to serve it";
    return NULL;
}

/* Reads the file of cache=FILE. Logs the reason and returns false if the file cannot be served. */
static bool read_saved(const struct serving *serving, struct saved *saved)
{
    const struct mount_options *options = serving->options;
    const struct saved_owner owner = {&options->keys, options->servers};
    const char *wrong = saved_file_read(serving->saved_file, &owner, saved);
    if (!wrong)
        wrong = check_saved(serving, saved);
    if (!wrong)
        return true;
    log_line("cache=%s is not used: %s", options->cache_file, wrong);
    state_free(saved->view);
    return false;
}

/* The client that has waited in vain makes way for one that continues the saved view. */
static int serve_saved(struct serving *serving, const struct saved *saved, char *text, size_t text_len)
{
    struct mount *mount = &serving->mount;
    if (mount->client)
        client_close(mount->client);
    mount->client = NULL;
    atomic_store(&mount->own_session, 0);
    atomic_store(&mount->cached_ns, saved->date_ns);
    log_line("no replica answers: the mount serves the copy in %s, which is %lld s old", serving->options->cache_file,
             (long long)(control_cache_age_ms(mount) / 1000));
    return open_client(serving, saved->view, text, text_len);
}

static bool any_server_listens(const struct mount_options *options)
{
    struct servers servers;
    char text[256];
    return servers_parse(&servers, options->servers, 0, text, sizeof text) == ERR_OK &&
           servers_any_listens(&servers, LISTEN_MS);
}

/* Opens the client and gives it a tree. A saved view is served at once if no server listens, and after
 * NO_LEADER_GRACE_MS if one listens but sends no tree. A worker that takes over serves it only if the previous worker
 * did, because a mount never goes back to an older tree. */
static int get_tree(struct serving *serving, char *text, size_t text_len)
{
    struct mount *mount = &serving->mount;
    const bool may_serve = serving->saved_file && !atomic_load(&mount->handover->client.shown_count);
    const bool at_once = may_serve && (handover_left(mount->handover) || !any_server_listens(serving->options));
    struct saved saved;
    if (at_once && read_saved(serving, &saved))
        return serve_saved(serving, &saved, text, text_len);
    int code = open_client(serving, NULL, text, text_len);
    if (code != ERR_OK)
        return code;
    code = may_serve && !at_once ? client_wait_ready(mount->client, NO_LEADER_GRACE_MS) : ERR_OK;
    if ((code == ERR_UNREACHABLE || code == ERR_NO_QUORUM || code == ERR_TOO_MANY) && read_saved(serving, &saved))
        return serve_saved(serving, &saved, text, text_len);
    return wait_for_tree(serving, text, text_len);
}

static int open_saved_file(struct serving *serving, char *text, size_t text_len)
{
    const struct mount_options *options = serving->options;
    const int code = saved_file_open(options->cache_file, options->mountpoint, &serving->saved_file, text, text_len);
    if (code == ERR_OK)
        serving->saver = saver_new(&serving->mount, options, serving->saved_file);
    return code;
}

/* --- the rest of the start --- */

/* Looks up the root for a kernel that knows nothing yet. After a takeover the kernel keeps its root wherever that is
 * now, even if it was removed, as a process keeps its working directory. */
static int begin_root(struct serving *serving, char *text, size_t text_len)
{
    struct mount *mount = &serving->mount;
    const struct state *state = client_lock(mount->client);
    int code = look_up_root(state, serving->options->root, &mount->handover->root);
    atomic_store(&mount->handover->announced, state_zxid(state));
    client_unlock(mount->client);
    if (code != ERR_OK)
        snprintf(text, text_len, "root=%s: %s", serving->options->root, error_text(code));
    return code;
}

/* Sets the mount's root znode and its current session. */
static int find_root(struct serving *serving, char *text, size_t text_len)
{
    struct mount *mount = &serving->mount;
    struct client_info info;
    int code = handover_left(mount->handover) ? ERR_OK : begin_root(serving, text, text_len);
    if (code != ERR_OK)
        return code;
    mount->root = mount->handover->root;
    inodes_count(mount->inodes, mount->root, 1);
    client_info(mount->client, &info);
    if (info.session) /* Otherwise the client thread may be setting the first session just now. */
        told_session(mount, info.session);
    return ERR_OK;
}

static bool is_initialized(struct serving *serving)
{
    return serving->replays_init || atomic_load(&serving->init_answered);
}

/* Waits until INIT is answered. The kernel refuses notifications before, and cache_start would conclude that the kernel
 * lacks them. This thread must not access the mount: if the process were killed meanwhile, its own call would wait for
 * the next worker, which cannot start until this process has died. */
static int await_init(struct serving *serving, char *text, size_t text_len)
{
    struct mount *mount = &serving->mount;
    if (!mount->resumed) {
        struct timespec look = {.tv_nsec = WAKE_MS * 100000L};
        for (int i = 0; i < INIT_LOOKS && !is_initialized(serving); i++)
            nanosleep(&look, NULL);
    }
    if (mount->device && handover_left(mount->handover))
        return ERR_OK;
    return error_say(ERR_IO, text, text_len, "%s does not answer", mount->mountpoint);
}

static int start_loop(struct serving *serving, char *text, size_t text_len)
{
    struct mount *mount = &serving->mount;
    struct sigaction wake = {.sa_handler = on_wake};
    struct ghosts *ghosts;
    sigaction(SIGUSR2, &wake, NULL);
    early_stop(serving->early);
    atomic_store(&mount->handover->early, false);
    atomic_store(&serving->in_use, true);
    mount->device = mount->handover->device;
    if (mount->resumed) {
        /* This precedes all answers, because the kernel's cache is from the previous worker. */
        cache_start(mount->cache);
        resume_resend(mount); /* This precedes the first read of a call, or that call would be resent too. */
    }
    if (!versions_start(mount->versions) || pthread_create(&serving->loop, NULL, run_loop, serving))
        return error_say(ERR_TOO_MANY, text, text_len, "cannot start a thread");
    serving->looping = true;
    if (!writeback_start(mount->writeback) || !saver_start(serving->saver))
        return error_say(ERR_TOO_MANY, text, text_len, "cannot start a thread");
    int code = await_init(serving, text, text_len);
    if (code != ERR_OK)
        return code;
    if (!mount->resumed)
        cache_start(mount->cache);
    versions_settle(mount->versions);
    code = ghosts_start(mount, mount->resumed && !atomic_load(&serving->backlog.active), &ghosts);
    if (code != ERR_OK)
        snprintf(text, text_len, "cannot start announcing changes at %s", mount->mountpoint);
    else
        atomic_store(&mount->ghosts, ghosts);
    client_wake_idle(mount->client); /* The idle callback announces the backlog. */
    return code;
}

/* Takes over what the previous worker left under `session`. If that session was lost meanwhile, its holders are fenced,
 * as that worker would have done. */
static void take_over(struct mount *mount, uint64_t session)
{
    bool lives = session && session == atomic_load(&mount->own_session);
    resume_calls(mount);
    handles_restore(mount, lives, control_reopen);
    if (lives) {
        fence_restore(mount);
        locks_restore(mount->locks);
    } else {
        fence_previous(mount);
    }
}

static bool make_parts(struct mount *mount, const struct mount_options *options)
{
    const struct client_options reach = {.servers = options->servers,
                                         .keys = options->keys,
                                         .key_file = options->key_file,
                                         .op_timeout_ms = options->op_timeout_ms};
    *mount = (struct mount){
        .mountpoint = options->mountpoint,
        .handover = options->handover,
        .inodes = inodes_new(options->handover),
        .calls = calls_new(),
        .pasts = pasts_new(options->handover, &reach),
        .pages = pages_new(),
        .unused = unused_new(),
        .files = files_new(),
        .routes = routes_new(),
        .lost_names = options->close_to_open ? lost_names_new() : NULL,
        .origins = origins_new(),
        .orphans = orphans_new(),
        .contents = contents_new(),
        .fdtables = fdtables_new(),
        .authors = authors_new(),
        .handles = handles_new(options->handover),
        .writeback = writeback_new(commit_due, options->commit_ms),
        .templates = templates_new(),
        .backups = backups_new(),
        .owners = owners_new(options->handover),
        .fence = fence_new(options->lost, options->handover),
        .record = record_open(options->name, options->mountpoint),
        .memory = options->memory ? options->memory : DEFAULT_VIEW_BYTES,
        .writes_through = options->writes_through,
        .read_only = options->read_only,
        .background = options->background,
        .tokens = !options->literal,
        .linearizable = options->linearizable,
        .close_to_open = options->close_to_open,
        .kernel_permissions = geteuid() == 0,
    };
    mount->cache = cache_new(mount);
    mount->versions = versions_new(mount, (struct version_inodes){inodes_count, inodes_kept});
    mount->holders = holders_new(mount, LIMIT_HOLDERS);
    mount->locks = locks_new(mount);
    return mount->holders && mount->locks;
}

/* With a user's own embedded replica, makes that user the owner of the tree's root, unless the root's attributes were
 * changed before. */
static void own_tree(struct mount *mount)
{
    const struct request request = {
        .kind = OP_SET_ATTR,
        .set_attr = {
            .at = {.id = ROOT_ID}, .aversion = 0, .mask = ATTR_UID | ATTR_GID, .uid = geteuid(), .gid = getegid()}};
    struct node_stat root;
    struct result result;
    if (mount_stat(mount, ROOT_ID, &root) == ERR_OK && !root.aversion)
        client_call(mount->client, &request, &result);
}

int mount_start(const struct mount_options *options, struct mount **mount, char *text, size_t text_len)
{
    struct serving *serving = mem_new(sizeof *serving);
    serving->options = options;
    serving->device = options->device;
    serving->in_use = options->in_use;
    int code = make_parts(&serving->mount, options) ? ERR_OK : ERR_TOO_MANY;
    bool left = handover_left(options->handover);
    uint64_t session = atomic_load(&options->handover->client.session);
    if (code == ERR_OK && options->cache_file)
        code = open_saved_file(serving, text, text_len);
    if (code == ERR_OK && !left)
        fence_previous(&serving->mount);
    if (code == ERR_OK && !left && mount_is_early(options))
        code = start_early(serving, text, text_len);
    if (code == ERR_OK)
        code = get_tree(serving, text, text_len);
    if (code == ERR_OK && options->embedded && geteuid())
        own_tree(&serving->mount);
    if (code == ERR_OK)
        code = holders_start(serving->mount.holders);
    if (code == ERR_OK)
        code = find_root(serving, text, text_len);
    if (code == ERR_OK && left)
        take_over(&serving->mount, session);
    if (code == ERR_OK && !serving->early)
        code = open_session(serving, text, text_len);
    if (code == ERR_OK)
        code = start_loop(serving, text, text_len);
    serving->stays = code != ERR_OK && (options->in_use || serving->backgrounded);
    if (code != ERR_OK)
        mount_stop(&serving->mount);
    else
        *mount = &serving->mount;
    return code;
}

/* --- stop --- */

void mount_stop(struct mount *mount)
{
    struct serving *serving = (struct serving *)mount;
    struct ghosts *ghosts = atomic_load(&mount->ghosts);
    atomic_store(&serving->stopping, true);
    early_stop(serving->early);
    writeback_stop(mount->writeback);
    if (ghosts)
        ghosts_stop(ghosts);
    if (serving->looping && mount->kernel_permissions && !serving->stays && !fuse_session_exited(mount->session))
        attach_unmount(mount->session, mount->mountpoint, mount->device);
    end_loop(serving);
    pasts_stop(mount->pasts);
    if (mount->locks)
        locks_stop(mount->locks);
    holders_stop(mount->holders);
    saver_stop(serving->saver);
    if (mount->client)
        client_close(mount->client);
    saver_free(serving->saver);
    saved_file_close(serving->saved_file);
    cache_free(mount->cache);
    versions_free(mount->versions);
    locks_free(mount->locks);
    pages_free(mount->pages);
    if (mount->session) {
        fuse_session_unmount(mount->session);
        fuse_session_destroy(mount->session);
    }
    if (ghosts)
        ghosts_free(ghosts);
    handles_free(mount->handles);
    writeback_free(mount->writeback);
    files_free(mount->files);
    origins_free(mount->origins);
    orphans_free(mount->orphans);
    routes_free(mount->routes);
    free(mount->lost_names);
    contents_free(mount->contents);
    backlog_close(&serving->backlog);
    fdtables_free(mount->fdtables);
    authors_free(mount->authors);
    templates_free(mount->templates);
    backups_free(mount->backups);
    early_free(serving->early);
    free(mount->resumed);
    record_close(mount->record, true);
    owners_free(mount->owners);
    fence_free(mount->fence);
    holders_free(mount->holders);
    inodes_free(mount->inodes);
    calls_free(mount->calls);
    pasts_free(mount->pasts);
    unused_free(mount->unused);
    free(serving);
}
