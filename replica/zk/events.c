#include "replica/zk/events.h"

#include <stdlib.h>
#include <string.h>

#include "proto/memory.h"
#include "replica/zk/convert.h"
#include "replica/zk/names.h"
#include "replica/zk/past.h"

struct firing {
    struct watches *watches;
    const struct state *state;
    const struct changes *changes;
    struct past past;
    events_tell tell;
    void *arg;
    struct watch_event event; /* the one being told */
    size_t at;                /* the change that is next */
};

/* A path that grows and shrinks with a walk. The root's has no bytes. */
struct path {
    char text[LIMIT_PATH_BYTES + 1];
    size_t len;
};

/* A znode as of some moment, and what was below it then. */
struct view {
    uint64_t id; /* 0: there is nothing */
    size_t moment;
};

/* --- paths --- */

/* False: it gets too long, and no client can name it. */
static bool path_push(struct path *path, struct bytes name)
{
    char shown[SHOWN_NAME_BYTES];
    const size_t len = convert_name(name, shown);
    if (path->len + 1 + len > LIMIT_PATH_BYTES)
        return false;
    path->text[path->len] = '/';
    memcpy(path->text + path->len + 1, shown, len);
    path->len += 1 + len;
    return true;
}

static bool path_of(const struct firing *firing, size_t moment, uint64_t parent, const char *name, struct path *path)
{
    path->len = 0;
    return past_path(&firing->past, moment, parent, path->text, &path->len) &&
           path_push(path, (struct bytes){name, strlen(name)});
}

/* --- one event --- */

static void tell_watcher(void *arg, struct watcher *watcher)
{
    const struct firing *firing = arg;
    firing->tell(firing->arg, watcher, &firing->event);
}

/* The znode as it is now; NULL: it is gone, and *deleted has taken it away. One that changed its kind has another id.
 */
static const struct node *node_now(const struct firing *firing, uint64_t id, const struct change **deleted)
{
    const struct node *node = state_node(firing->state, id);
    *deleted = NULL;
    while (node == NULL && (*deleted = past_deletion(&firing->past, id)) != NULL && (*deleted)->reshaped) {
        id = (*deleted)[1].id;
        node = state_node(firing->state, id);
    }
    if (node != NULL)
        *deleted = NULL;
    return node;
}

static void tell(struct firing *firing, struct path *path, enum zk_event_type type, uint64_t id)
{
    if (path->len == 0)
        path->text[0] = '/';
    const size_t len = path->len == 0 ? 1 : path->len;
    path->text[len] = '\0';
    firing->event =
        (struct watch_event){.type = (int32_t)type, .path = {path->text, len}, .zxid = firing->changes->zxid};
    firing->event.node = node_now(firing, id, &firing->event.deleted);
    watches_tell(firing->watches, firing->event.path, type, tell_watcher, firing);
}

static void tell_children(struct firing *firing, size_t moment, uint64_t parent)
{
    struct path path = {.len = 0};
    if (past_path(&firing->past, moment, parent, path.text, &path.len))
        tell(firing, &path, ZK_EVENT_CHILDREN_CHANGED, parent);
}

/* --- a place that has another znode than before --- */

static bool note_child(void *arg, uint64_t id, struct bytes name)
{
    (void)id;
    (void)name;
    *(bool *)arg = true;
    return false;
}

static bool view_has_children(const struct firing *firing, struct view view)
{
    bool found = false;
    if (view.id != 0)
        past_children(&firing->past, view.moment, view.id, note_child, &found);
    return found;
}

static struct view view_child(const struct firing *firing, struct view view, struct bytes name)
{
    return (struct view){view.id == 0 ? 0 : past_child(&firing->past, view.moment, view.id, name), view.moment};
}

/* A child by the name that clients see. */
struct search {
    struct bytes shown;
    uint64_t found;
};

static bool search_visit(void *arg, uint64_t id, struct bytes name)
{
    struct search *search = arg;
    char shown[SHOWN_NAME_BYTES];
    if (convert_name(name, shown) == search->shown.len && memcmp(shown, search->shown.at, search->shown.len) == 0)
        search->found = id;
    return search->found == 0;
}

static struct view view_shown_child(const struct firing *firing, struct view view, struct bytes shown)
{
    struct view child = view_child(firing, view, shown);
    struct search search = {.shown = shown};
    if (view.id != 0 && child.id == 0 && memchr(shown.at, '%', shown.len) != NULL)
        past_children(&firing->past, view.moment, view.id, search_visit, &search);
    child.id += search.found;
    return child;
}

static void tell_place(struct firing *firing, struct path *path, struct view before, struct view after)
{
    if (before.id == 0 && after.id == 0)
        return;
    if (after.id == 0) {
        tell(firing, path, ZK_EVENT_DELETED, before.id);
        return;
    }
    tell(firing, path, before.id == 0 ? ZK_EVENT_CREATED : ZK_EVENT_DATA_CHANGED, after.id);
    if (view_has_children(firing, before) || view_has_children(firing, after))
        tell(firing, path, ZK_EVENT_CHILDREN_CHANGED, after.id);
}

/* What is watched below such a place. */
struct below {
    struct firing *firing;
    size_t len; /* of the place's own path */
    struct view before, after;
};

static void below_tell(void *arg, struct bytes watched)
{
    const struct below *below = arg;
    struct view before = below->before, after = below->after;
    struct path path = {.len = below->len};
    memcpy(path.text, watched.at, watched.len);
    struct bytes rest = {path.text + below->len, watched.len - below->len}, name;
    while (name_take(&rest, &name)) {
        before = view_shown_child(below->firing, before, name);
        after = view_shown_child(below->firing, after, name);
    }
    path.len = watched.len;
    tell_place(below->firing, &path, before, after);
}

/* All that is below such a place, where somebody watches whatever there is. */
struct walk {
    struct firing *firing;
    struct path *path;
    struct view before, after;
};

static void tell_tree(struct firing *firing, struct path *path, struct view before, struct view after,
                      bool is_recursive);

static void walk_child(const struct walk *walk, struct bytes name, struct view before, struct view after)
{
    const size_t len = walk->path->len;
    if (path_push(walk->path, name))
        tell_tree(walk->firing, walk->path, before, after, true);
    walk->path->len = len;
}

static bool walk_old(void *arg, uint64_t id, struct bytes name)
{
    const struct walk *walk = arg;
    walk_child(walk, name, (struct view){id, walk->before.moment}, view_child(walk->firing, walk->after, name));
    return true;
}

static bool walk_new(void *arg, uint64_t id, struct bytes name)
{
    const struct walk *walk = arg;
    if (view_child(walk->firing, walk->before, name).id == 0)
        walk_child(walk, name, (struct view){0, 0}, (struct view){id, walk->after.moment});
    return true;
}

static void walk_below(struct firing *firing, struct path *path, struct view before, struct view after)
{
    struct walk walk = {firing, path, before, after};
    if (before.id != 0)
        past_children(&firing->past, before.moment, before.id, walk_old, &walk);
    if (after.id != 0)
        past_children(&firing->past, after.moment, after.id, walk_new, &walk);
}

/* A directory is told of before what is in it, and when it goes after that. */
static void tell_tree(struct firing *firing, struct path *path, struct view before, struct view after,
                      bool is_recursive)
{
    struct below below = {firing, path->len, before, after};
    if (after.id != 0)
        tell_place(firing, path, before, after);
    if (is_recursive)
        walk_below(firing, path, before, after);
    else
        watches_below(firing->watches, (struct bytes){path->text, path->len}, below_tell, &below);
    if (after.id == 0)
        tell_place(firing, path, before, after);
}

static void tell_move(struct firing *firing, size_t moment, const struct change *at, struct view before,
                      struct view after)
{
    struct path path;
    if (path_of(firing, moment, at->parent, at->name, &path))
        tell_tree(firing, &path, before, after,
                  watches_are_recursive(firing->watches, (struct bytes){path.text, path.len}));
}

/* --- changes --- */

/* Whether the next change puts another znode in the place of this one. */
static bool is_replaced(const struct firing *firing, size_t at)
{
    const struct change *change = &firing->changes->list[at];
    return change->replaced && at + 1 < firing->changes->count && change[1].kind == CHANGE_RENAME && !change[1].unborn;
}

/* What a change is about, as clients see it: nothing, if it is a file that is not written yet. */
static struct view view_of(const struct change *change, size_t moment)
{
    return (struct view){change->unborn ? 0 : change->id, moment};
}

/* Two znodes have changed places. */
static void fire_exchange(struct firing *firing, size_t at)
{
    const struct change *one = &firing->changes->list[at], *other = one + 1;
    tell_move(firing, at, one, view_of(one, at), view_of(other, at + 2));
    tell_move(firing, at, other, view_of(other, at), view_of(one, at + 2));
    if (one->unborn != other->unborn) {
        tell_children(firing, at, one->parent);
        if (other->parent != one->parent)
            tell_children(firing, at, other->parent);
    }
}

static void fire_rename(struct firing *firing, size_t at)
{
    const struct change *change = &firing->changes->list[at];
    const struct change to = {.parent = change->to_parent, .name = change->to_name};
    const bool replaces = at > 0 && is_replaced(firing, at - 1) && !change[-1].unborn;
    tell_move(firing, at, change, (struct view){change->id, at}, (struct view){0, 0});
    tell_move(firing, at + 1, &to, (struct view){replaces ? change[-1].id : 0, at}, (struct view){change->id, at + 1});
    tell_children(firing, at + 1, change->parent);
    if (change->to_parent != change->parent && !replaces)
        tell_children(firing, at + 1, change->to_parent);
}

static void fire_name(struct firing *firing, size_t at, enum zk_event_type type)
{
    const struct change *change = &firing->changes->list[at];
    struct path path;
    if (path_of(firing, at, change->parent, change->name, &path))
        tell(firing, &path, type, change->id);
    if (type != ZK_EVENT_DATA_CHANGED)
        tell_children(firing, at, change->parent);
}

/* Data are the file's, whatever its names: who watches by another one hears of it as well. */
static void fire_other_names(struct firing *firing, size_t at)
{
    const struct change *change = &firing->changes->list[at];
    const struct node *name = state_node(firing->state, change->id);
    for (; name != NULL; name = node_next_name(name)) {
        const uint64_t parent = node_parent_id(name);
        struct path path;
        if (parent == 0 || node_name_id(name) == change->name_id)
            continue;
        if (past_child(&firing->past, at, parent, node_name(name)) == change->id &&
            path_of(firing, at, parent, node_name(name).at, &path))
            tell(firing, &path, ZK_EVENT_DATA_CHANGED, change->id);
    }
}

/* A file is born with its first data: that is one event. */
static bool is_birth(const struct firing *firing, size_t at)
{
    const struct change *change = &firing->changes->list[at];
    return at > 0 && change[-1].birth && change[-1].id == change->id;
}

static void fire_change(struct firing *firing, size_t at)
{
    const struct change *change = &firing->changes->list[at];
    if (change->unborn || change->reshaped)
        return;
    switch (change->kind) {
    case CHANGE_CREATE:
        fire_name(firing, at, ZK_EVENT_CREATED);
        break;
    case CHANGE_DELETE:
        if (!is_replaced(firing, at))
            fire_name(firing, at, ZK_EVENT_DELETED);
        break;
    case CHANGE_RENAME:
        fire_rename(firing, at);
        break;
    case CHANGE_DATA:
        if (is_birth(firing, at))
            break;
        fire_name(firing, at, ZK_EVENT_DATA_CHANGED);
        fire_other_names(firing, at);
        break;
    case CHANGE_ATTR:
    case CHANGE_SESSION_OPEN:
    case CHANGE_SESSION_CLOSE:
    case CHANGE_META:
    case CHANGE_LOCK:
    case CHANGE_CLOSE_WRITE:
        break;
    }
}

struct firing *events_begin(struct watches *watches, const struct state *state, const struct changes *changes,
                            events_tell tell_one, void *arg)
{
    struct firing *firing = mem_new(sizeof *firing);
    *firing = (struct firing){.watches = watches, .state = state, .changes = changes, .tell = tell_one, .arg = arg};
    past_init(&firing->past, state, changes);
    return firing;
}

bool events_step(struct firing *firing)
{
    const size_t at = firing->at;
    if (at == firing->changes->count || watches_count(firing->watches).watches == 0)
        return false;
    firing->at += firing->changes->list[at].exchange ? 2 : 1;
    if (firing->changes->list[at].exchange)
        fire_exchange(firing, at);
    else
        fire_change(firing, at);
    return true;
}

void events_end(struct firing *firing)
{
    if (!firing)
        return;
    past_free(&firing->past);
    free(firing);
}
