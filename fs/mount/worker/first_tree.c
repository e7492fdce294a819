#include "fs/mount/worker/first_tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "fs/client/server_file.h"
#include "fs/client/servers.h"
#include "fs/mount/base/handover.h"
#include "fs/mount/base/log.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_carry.h"
#include "fs/mount/control/control.h"
#include "fs/mount/processes/record.h"
#include "fs/mount/worker/view_carry.h"
#include "proto/base/memory.h"
#include "proto/codec.h"
#include "proto/os/clock.h"
#include "replica/view/view_read.h"

enum {
    EMBEDDED_START_MS = 60000,
    PROBE_MS = 1000,
    LISTEN_MS = 150, /* With cache=FILE, a server that takes longer to accept a connection counts as down. */
    LOOKUP_MS = 500, /* A mount that can start during an outage waits so long for the name server. */
    REFUSAL_PAUSE_MS = 500,
    FINAL_REFUSALS = 10,
};

/* --- waiting --- */

static uint32_t op_timeout_of(const struct mount_options *options)
{
    return options->op_timeout_ms ? options->op_timeout_ms : DEFAULT_OP_TIMEOUT_MS;
}

/* Unlike pactctl, a mount uses no key unless an option names one. */
static const char *explain_failed_start(const struct mount_options *options, int code)
{
    if (code == ERR_BAD_KEY && !options->keys.present && access(DEFAULT_CONFIG_DIR "/mount.key", F_OK) == 0)
        return "a key is needed: add -o key=" DEFAULT_CONFIG_DIR "/mount.key";
    return client_ready_text(&options->keys, code);
}

/* Waits for the tree for at most op_timeout. It waits longer while a big tree is still arriving, and for an embedded
 * replica. */
static int wait_a_while(struct serving *serving, char *text, size_t text_len)
{
    uint32_t wait_ms = op_timeout_of(serving->options);
    if (serving->options->embedded && wait_ms < EMBEDDED_START_MS)
        wait_ms = EMBEDDED_START_MS;
    int code = client_wait_ready(serving->mount.client, wait_ms);
    if (code != ERR_OK)
        snprintf(text, text_len, "%s: %s", serving->options->name, explain_failed_start(serving->options, code));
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
    if (options->is_on_trial && code == ERR_ACCESS)
        return error_say(code, text, text_len, "the key has no right to the mount's session");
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

/* --- the client --- */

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

/* The known files are asked for by their directories only if there are too many, because a directory can be large. */
static struct client_hint read_hint(const struct serving *serving, const uint64_t *known, size_t known_count)
{
    struct client_hint hint = {0};
    if (!serving->checkpoint || !known)
        return hint;
    struct checkpoint *checkpoint = checkpoint_open(serving->options->checkpoint);
    view_import(&serving->mount, checkpoint, &hint);
    if (known_count + (hint.outline ? state_names_here(hint.outline) : 0) > CLIENT_LOAD_SUBSCRIPTIONS) {
        hint.directories = mem_array(known_count, sizeof *hint.directories);
        inodes_read_directories(checkpoint, known, known_count, hint.directories);
    }
    checkpoint_close(checkpoint);
    return hint;
}

/* The client continues the view of `file`, which may be empty. With `shows` it takes that view over, and shows it. */
static int open_client(struct serving *serving, struct saved *file, bool shows, char *text, size_t text_len)
{
    const struct mount_options *options = serving->options;
    struct state *saved = shows ? file->view : NULL;
    size_t known_count, open_count;
    uint64_t *known = find_known(&serving->mount, &known_count);
    uint64_t *open = find_open(options->handover, &open_count);
    struct client_options client = {
        .servers = options->servers,
        .keys = options->keys,
        .key_file = options->key_file,
        .session_timeout_ms = options->session_timeout_ms,
        .grace_ms = options->grace_ms,
        .outage_wait_ms = options->outage_wait_ms ? options->outage_wait_ms : op_timeout_of(options),
        .op_timeout_ms = options->op_timeout_ms,
        .previous = atomic_load(&options->handover->client.session) ? NULL : record_previous(serving->mount.record),
        .view = options->root,
        .view_id = handover_left(options->handover) ? options->handover->root : 0,
        .keep = options->keep,
        .known = known,
        .known_count = known_count,
        .open = open,
        .open_count = open_count,
        .hint = read_hint(serving, known, known_count),
        .missed_since = backlog_open(&serving->backlog, options->handover),
        .defers_changes = true,
        .saved = saved,
        .seen = file->view,
        .asks_members = !options->embedded && (options->close_to_open || options->linearizable || options->cache_file),
        .members = file->members,
        .content_at_open = true,
        .prefers_near = true,
        .unknown_hosts = true,
        .handover = &options->handover->client,
        .events = told_events(serving),
    };
    int code = client_open(&client, &serving->mount.client, text, text_len);
    if (shows)
        file->view = NULL;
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

/* --- the saved view --- */

static const char *check_saved(const struct serving *serving, const struct saved *saved)
{
    const struct mount *mount = &serving->mount;
    uint64_t root;
    if (look_up_root(saved->view, serving->options->root, &root) != ERR_OK || root != saved->root)
        return "the file was saved with another root";
    if (handover_left(mount->handover) && state_zxid(saved->view) != atomic_load(&mount->handover->announced))
        return "the file has changed since the mount began to serve it";
    return NULL;
}

static void log_unused(const struct serving *serving, const char *reason)
{
    log_line("cache=%s is not used: %s", serving->options->cache_file, reason);
}

/* A client that has waited in vain makes way for another. */
static void close_client(struct mount *mount)
{
    if (mount->client)
        client_close(mount->client);
    mount->client = NULL;
    atomic_store(&mount->own_session, 0);
}

static int serve_saved(struct serving *serving, struct saved *saved, char *text, size_t text_len)
{
    struct mount *mount = &serving->mount;
    close_client(mount);
    atomic_store(&mount->cached_ns, saved->date_ns);
    log_line("no replica answers: the mount serves the copy in %s, which is %lld s old", serving->options->cache_file,
             (long long)(control_cache_age_ms(mount) / 1000));
    return open_client(serving, saved, true, text, text_len);
}

static bool any_server_listens(const struct mount_options *options)
{
    struct servers servers;
    char text[256];
    return servers_read(&servers, options->servers, 0, text, sizeof text) == ERR_OK &&
           servers_any_listens(&servers, LISTEN_MS);
}

static int start_without_saved(struct serving *serving, char *text, size_t text_len)
{
    close_client(&serving->mount);
    const int code = open_client(serving, &(struct saved){0}, false, text, text_len);
    return code == ERR_OK ? wait_for_tree(serving, text, text_len) : code;
}

/* A saved view is served at once if no server listens, and after NO_LEADER_GRACE_MS if one listens but sends no tree
 * that continues the view. `wrong` is the reason why the view must not be served, or NULL. */
static int start_with_saved(struct serving *serving, struct saved *saved, const char *wrong, char *text,
                            size_t text_len)
{
    struct mount *mount = &serving->mount;
    const bool at_once = handover_left(mount->handover) || !any_server_listens(serving->options);
    if (at_once && !wrong)
        return serve_saved(serving, saved, text, text_len);
    int code = open_client(serving, saved, false, text, text_len);
    if (code != ERR_OK)
        return code;
    code = at_once ? ERR_UNREACHABLE : client_wait_ready(mount->client, NO_LEADER_GRACE_MS);
    if (code == ERR_OTHER_CLUSTER && saved->view) {
        log_unused(serving, "the cluster was restored or replaced");
        return start_without_saved(serving, text, text_len);
    }
    const bool is_outage = code == ERR_UNREACHABLE || code == ERR_NO_QUORUM || code == ERR_TOO_MANY;
    if (is_outage && !wrong)
        return serve_saved(serving, saved, text, text_len);
    if (is_outage)
        log_unused(serving, wrong);
    return wait_for_tree(serving, text, text_len);
}

/* Other mounts have waited for the name server before the worker began. */
static void look_up_servers(const struct mount_options *options)
{
    struct servers servers;
    char text[512];
    if (!mount_outlasts_outage(options) || servers_read(&servers, options->servers, 0, text, sizeof text) != ERR_OK)
        return;
    servers_expect(&servers);
    servers_resolve(&servers, options->in_use ? 0 : clock_ms() + LOOKUP_MS, text, sizeof text);
    if (*text)
        log_line("%s", text);
}

/* A worker that takes over needs the saved view only if the previous worker has served it. Otherwise the handover says
 * what the mount has shown. */
int first_tree_get(struct serving *serving, char *text, size_t text_len)
{
    const struct saved_owner owner = {.keys = &serving->options->keys, .servers = serving->options->servers};
    struct saved saved;
    look_up_servers(serving->options);
    if (!serving->saved_file || atomic_load(&serving->mount.handover->client.shown_count))
        return start_without_saved(serving, text, text_len);
    const char *wrong = saved_file_read(serving->saved_file, &owner, &saved);
    const int code = start_with_saved(serving, &saved, wrong ? wrong : check_saved(serving, &saved), text, text_len);
    saved_clear(&saved);
    return code;
}

/* --- the root --- */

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

int first_tree_find_root(struct serving *serving, char *text, size_t text_len)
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
