/* One change can mean any number of events: a directory that moves may have a million watches below it. So the work is
 * a list of small tasks. A task that is too large for one step puts smaller tasks in its own place in the list. */
#include "replica/zk/events.h"

#include <stdlib.h>
#include <string.h>

#include "proto/memory.h"
#include "replica/zk/convert.h"
#include "replica/zk/names.h"
#include "replica/zk/past.h"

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

enum task_kind {
    TASK_EVENT,   /* finds the watchers of one event */
    TASK_WATCHED, /* goes through the watched paths below a place */
    TASK_OLD,     /* goes through the children that a place had … */
    TASK_NEW,     /* … and those that it has got */
    TASK_NAMES,   /* goes through the other names of a file */
};

struct task {
    struct task *next;
    enum task_kind kind;
    enum zk_event_type type;       /* EVENT */
    struct view before, after;     /* EVENT: after.id is the znode; NAMES: before.moment is the change */
    struct past_children children; /* OLD, NEW */
    const struct node *name;       /* NAMES: the next one */
    size_t len;
    char path[]; /* as in struct path, NUL-terminated */
};

struct firing {
    struct watches *watches;
    const struct state *state;
    const struct changes *changes;
    struct past past;
    events_tell tell;
    void *arg;
    size_t at;                  /* the change that is next */
    struct task *tasks, **slot; /* what is left of the last change, and where the next new task goes */
    struct listing *listing;    /* of the TASK_WATCHED that has begun; NULL: none has */
    struct task *telling;       /* owns the path of … */
    struct watch_event event;   /* … the event being told, … */
    struct watcher **watchers;  /* … to these, from `told` on */
    size_t told, watcher_count, watcher_capacity;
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

/* --- tasks --- */

static void put_task(struct firing *firing, struct task *task)
{
    task->next = *firing->slot;
    *firing->slot = task;
    firing->slot = &task->next;
}

static struct task *add_task(struct firing *firing, enum task_kind kind, const struct path *path, struct view before,
                             struct view after)
{
    struct task *task = mem_new(sizeof *task + (path ? path->len : 0) + 1);
    task->kind = kind;
    task->before = before;
    task->after = after;
    if (path) {
        task->len = path->len;
        memcpy(task->path, path->text, path->len);
    }
    put_task(firing, task);
    return task;
}

/* --- one event --- */

static void note_watcher(void *arg, struct watcher *watcher)
{
    struct firing *firing = arg;
    firing->watchers = (struct watcher **)mem_reserve((void *)firing->watchers, &firing->watcher_capacity,
                                                      firing->watcher_count + 1, sizeof *firing->watchers);
    firing->watchers[firing->watcher_count++] = watcher;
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

static void tell(struct firing *firing, const struct path *path, enum zk_event_type type, uint64_t id)
{
    add_task(firing, TASK_EVENT, path, (struct view){0, 0}, (struct view){id, 0})->type = type;
}

/* The watchers are told in the next steps, since each needs a look at the ACL list. */
static void find_watchers(struct firing *firing, struct task *task)
{
    free(firing->telling);
    firing->telling = task;
    firing->event = (struct watch_event){.type = (int32_t)task->type,
                                         .path = task->len ? (struct bytes){task->path, task->len} : bytes_of_text("/"),
                                         .zxid = firing->changes->zxid};
    firing->event.node = node_now(firing, task->after.id, &firing->event.deleted);
    firing->told = firing->watcher_count = 0;
    watches_tell(firing->watches, firing->event.path, task->type, note_watcher, firing);
}

static void tell_children(struct firing *firing, size_t moment, uint64_t parent)
{
    struct path path = {.len = 0};
    if (past_path(&firing->past, moment, parent, path.text, &path.len))
        tell(firing, &path, ZK_EVENT_CHILDREN_CHANGED, parent);
}

/* --- a place that has another znode than before --- */

static bool view_has_children(const struct firing *firing, struct view view)
{
    struct past_children children = past_children(&firing->past, view.moment, view.id);
    struct bytes name;
    uint64_t id;
    return past_next_child(&firing->past, &children, &id, &name);
}

static struct view view_child(const struct firing *firing, struct view view, struct bytes name)
{
    return (struct view){view.id == 0 ? 0 : past_child(&firing->past, view.moment, view.id, name), view.moment};
}

/* A child by the name that clients see. */
static struct view view_shown_child(const struct firing *firing, struct view view, struct bytes shown)
{
    const struct view child = view_child(firing, view, shown);
    uint8_t name[LIMIT_NAME_BYTES];
    size_t len;
    if (child.id != 0 || memchr(shown.at, '%', shown.len) == NULL || !convert_shown_name(shown, name, &len))
        return child;
    return view_child(firing, view, (struct bytes){name, len});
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

/* A directory is told of before what is in it, and when it goes after that. */
static void tell_tree(struct firing *firing, struct path *path, struct view before, struct view after,
                      bool is_recursive)
{
    if (after.id != 0)
        tell_place(firing, path, before, after);
    if (!is_recursive)
        add_task(firing, TASK_WATCHED, path, before, after);
    if (is_recursive && view_has_children(firing, before))
        add_task(firing, TASK_OLD, path, before, after)->children =
            past_children(&firing->past, before.moment, before.id);
    if (is_recursive && view_has_children(firing, after))
        add_task(firing, TASK_NEW, path, before, after)->children =
            past_children(&firing->past, after.moment, after.id);
    if (after.id == 0)
        tell_place(firing, path, before, after);
}

/* Handles the next watched path below such a place. Returns false if there is none. */
static bool next_watched(struct firing *firing, const struct task *task)
{
    struct view before = task->before, after = task->after;
    struct bytes watched, name;
    struct path path;
    if (!firing->listing) {
        firing->listing = mem_alloc(sizeof *firing->listing);
        watches_list_below(firing->watches, (struct bytes){task->path, task->len}, firing->listing);
    }
    if (!listing_next(firing->listing, &watched)) {
        free(firing->listing);
        firing->listing = NULL;
        return false;
    }
    memcpy(path.text, watched.at, watched.len);
    path.len = watched.len;
    for (struct bytes rest = {path.text + task->len, watched.len - task->len}; name_take(&rest, &name);) {
        before = view_shown_child(firing, before, name);
        after = view_shown_child(firing, after, name);
    }
    tell_place(firing, &path, before, after);
    return true;
}

/* Handles the next child of such a place, where somebody watches whatever there is. Returns false if there is none. */
static bool next_child(struct firing *firing, struct task *task)
{
    struct path path;
    struct bytes name;
    uint64_t id;
    if (!past_next_child(&firing->past, &task->children, &id, &name))
        return false;
    memcpy(path.text, task->path, task->len);
    path.len = task->len;
    if (!path_push(&path, name))
        return true;
    if (task->kind == TASK_OLD)
        tell_tree(firing, &path, (struct view){id, task->before.moment}, view_child(firing, task->after, name), true);
    else if (view_child(firing, task->before, name).id == 0)
        tell_tree(firing, &path, (struct view){0, 0}, (struct view){id, task->after.moment}, true);
    return true;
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
    const struct node *name = state_node(firing->state, firing->changes->list[at].id);
    if (name != NULL)
        add_task(firing, TASK_NAMES, NULL, (struct view){0, at}, (struct view){0, 0})->name = name;
}

/* Returns false after the last name. */
static bool next_name(struct firing *firing, struct task *task)
{
    const size_t at = task->before.moment;
    const struct change *change = &firing->changes->list[at];
    const struct node *name = task->name;
    const uint64_t parent = node_parent_id(name);
    struct path path;
    if (parent != 0 && node_name_id(name) != change->name_id &&
        past_child(&firing->past, at, parent, node_name(name)) == change->id &&
        path_of(firing, at, parent, node_name(name).at, &path))
        tell(firing, &path, ZK_EVENT_DATA_CHANGED, change->id);
    task->name = node_next_name(name);
    return task->name != NULL;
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

/* A task that has more to do goes behind the tasks that it has added. */
static void run_task(struct firing *firing)
{
    struct task *task = firing->tasks;
    firing->tasks = task->next;
    if (task->kind == TASK_EVENT)
        find_watchers(firing, task);
    else if (task->kind == TASK_WATCHED ? next_watched(firing, task)
             : task->kind == TASK_NAMES ? next_name(firing, task)
                                        : next_child(firing, task))
        put_task(firing, task);
    else
        free(task);
}

bool events_step(struct firing *firing)
{
    const size_t at = firing->at;
    firing->slot = &firing->tasks;
    if (firing->told < firing->watcher_count) {
        firing->tell(firing->arg, firing->watchers[firing->told++], &firing->event);
    } else if (firing->tasks) {
        run_task(firing);
    } else if (at == firing->changes->count || watches_count(firing->watches).watches == 0) {
        return false;
    } else if (firing->changes->list[at].exchange) {
        firing->at += 2;
        fire_exchange(firing, at);
    } else {
        firing->at++;
        fire_change(firing, at);
    }
    return true;
}

void events_end(struct firing *firing)
{
    if (!firing)
        return;
    for (struct bytes path; firing->listing && listing_next(firing->listing, &path);)
        continue; /* The listing frees the names that have lost their watches. */
    for (struct task *task = firing->tasks, *next; task; task = next) {
        next = task->next;
        free(task);
    }
    past_free(&firing->past);
    free(firing->listing);
    free(firing->telling);
    free((void *)firing->watchers);
    free(firing);
}
