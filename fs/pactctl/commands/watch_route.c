#include "fs/pactctl/commands/watch_route.h"

#include "fs/pactctl/tool/ask.h"
#include "fs/pactctl/tool/connect.h"
#include "fs/pactctl/tool/mount_path.h"
#include "proto/base/memory.h"

enum { LINKS_MAX = 40 }; /* The kernel follows as many. */

/* --- the client thread --- */

static bool is_on_way(const struct watch_route *route, uint64_t id)
{
    for (size_t i = 0; i < route->count; i++)
        if (route->ids[i] == id)
            return true;
    return false;
}

static void on_route_changes(void *arg, const struct changes *changes)
{
    struct watch_route *route = arg;
    bool concerns = false;
    pthread_mutex_lock(&route->mutex);
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        const bool moves = change->kind == CHANGE_RENAME;
        concerns |= (moves || change->kind == CHANGE_DELETE) && is_on_way(route, change->id);
        concerns |=
            (moves || change->kind == CHANGE_CREATE) && (moves ? change->to_parent : change->parent) == route->awaited;
    }
    pthread_mutex_unlock(&route->mutex);
    if (concerns)
        route->changed(route->arg);
}

static void on_route_resync(void *arg, const struct state *before)
{
    const struct watch_route *route = arg;
    (void)before;
    route->changed(route->arg);
}

/* --- the walk --- */

struct walk {
    char *done, *rest; /* The path so far, which is "" at the root, and the names that are left. */
    uint64_t id;
    unsigned links;
    size_t steps;
    bool is_new; /* The way differs from that of the last walk. */
};

static void set_path(char **path, char *text)
{
    free(*path);
    *path = text;
}

static void note_step(struct watch_route *route, struct walk *walk, uint64_t id)
{
    const size_t at = walk->steps++;
    if (at < route->count && route->ids[at] == id)
        return;
    pthread_mutex_lock(&route->mutex);
    route->ids = mem_reserve(route->ids, &route->room, at + 1, sizeof *route->ids);
    route->ids[at] = id;
    route->count = at + 1;
    pthread_mutex_unlock(&route->mutex);
    walk->is_new = true;
}

/* An absolute target is a local path, which is taken to lie in a mount of the whole tree. Returns false for any other.
 */
static bool follow_symlink(struct walk *walk, struct bytes target)
{
    char *text = mem_copy(target.at, target.len),
         *point = *text == '/' ? mount_path_split(where_of(text), &target) : NULL;
    const bool leads_on = (*text != '/' || point != NULL) && ++walk->links <= LINKS_MAX;
    if (leads_on)
        set_path(&walk->rest, mem_format("%.*s/%s", (int)target.len, (const char *)target.at, walk->rest));
    if (leads_on && point != NULL) {
        *walk->done = '\0';
        walk->id = ROOT_ID;
    }
    free(point);
    free(text);
    return leads_on;
}

/* Takes the first name from the rest, and returns the path to which that name leads. */
static char *next_path(struct walk *walk)
{
    const struct bytes name = {walk->rest, strcspn(walk->rest, "/")};
    const bool goes_up = bytes_are(name, ".."), stays = name.len == 0 || bytes_are(name, ".");
    char *path = goes_up || stays ? mem_text(walk->done) : mem_format("%s/%.*s", walk->done, (int)name.len, walk->rest);
    if (goes_up && *path != '\0')
        *strrchr(path, '/') = '\0';
    set_path(&walk->rest, mem_text(walk->rest + name.len + (walk->rest[name.len] == '/')));
    return path;
}

/* A granted key may not be allowed to look at the directories above its grant. */
static int follow_name(struct watch_route *route, struct walk *walk)
{
    struct reply reply = {0};
    struct query_item item = {0};
    struct node_stat stat;
    char *path = next_path(walk);
    int code = ask_stat(&route->tool, where_of(path), &stat);
    if (code == ERR_OK && stat.unborn_of != 0)
        code = ERR_NO_NODE;
    if (code == ERR_OK)
        note_step(route, walk, stat.id);
    if (code == ERR_OK && stat.kind == KIND_SYMLINK)
        code = ask(&route->tool, &(struct query){.kind = QUERY_NODES, .at = where_of(path), .detail = TELL_CONTENT},
                   &reply);
    if (code == ERR_ACCESS && *walk->rest != '\0')
        code = ERR_OK;
    if (code == ERR_OK && !(reply_next(&reply, &item) && follow_symlink(walk, item.node.data))) {
        set_path(&walk->done, mem_text(path));
        walk->id = stat.id;
    }
    reply_free(&reply);
    free(path);
    return code;
}

/* A change may precede the subscriptions, so the way counts only when a further walk has found it again. */
int watch_route_find(struct watch_route *route)
{
    for (bool is_first = true;; is_first = false) {
        struct walk walk = {.done = mem_text(""), .rest = mem_text(route->path), .id = ROOT_ID};
        int code = ERR_OK;
        while (code == ERR_OK && *walk.rest != '\0')
            code = follow_name(route, &walk);
        set_path(&route->target, mem_text(*walk.done != '\0' ? walk.done : "/"));
        free(walk.done);
        free(walk.rest);
        if (code != ERR_OK && !is_of_path(code))
            return code;
        const uint64_t awaited = code == ERR_OK ? 0 : walk.id;
        if (!is_first && !walk.is_new && awaited == route->awaited) {
            route->id = code == ERR_OK ? walk.id : 0;
            route->zxid = state_zxid(client_lock(route->tool.client));
            client_unlock(route->tool.client);
            return ERR_OK;
        }
        pthread_mutex_lock(&route->mutex);
        route->count = walk.steps;
        route->awaited = awaited;
        pthread_mutex_unlock(&route->mutex);
        for (size_t i = 0; i < route->count; i++) {
            code = tool_subscribe(&route->tool, route->ids[i] == awaited ? SUBSCRIBE_NAMES : SUBSCRIBE_NODE,
                                  route->ids[i]);
            if (code != ERR_OK && !is_of_path(code))
                return code;
        }
    }
}

int watch_route_open(struct watch_route *route)
{
    pthread_mutex_init(&route->mutex, NULL);
    const struct client_events events = {.arg = route, .changes = on_route_changes, .resync = on_route_resync};
    return connect_without_tree(&route->tool, FOR_CHANGES, &events);
}

void watch_route_close(struct watch_route *route)
{
    tool_close(&route->tool);
    pthread_mutex_destroy(&route->mutex);
    free(route->target);
    free(route->ids);
}
