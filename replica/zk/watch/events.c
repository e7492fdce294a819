/* One change can mean any number of events: a directory that moves may have a million watches below it. So the work is
 * a list of small tasks. A task that is too large for one step puts smaller tasks in its own place in the list. */
#include "replica/zk/watch/events.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/zk/convert/convert.h"
#include "replica/zk/convert/short_name.h"
#include "replica/zk/watch/entry_history.h"
#include "replica/zk/watch/names.h"

/* A path that grows and shrinks during a walk. The root's path is empty. */
struct path {
    char text[LIMIT_CLIENT_PATH_BYTES];
    size_t len;
};

/* A znode and its subtree at one moment within the entry (entry_history.h). It is unrelated to the views of mounts. */
struct view {
    uint64_t id; /* 0 if no znode is there */
    size_t moment;
};

enum task_kind {
    TASK_EVENT,   /* finds the watchers of one event */
    TASK_WATCHED, /* visits the watched paths below a path */
    TASK_OLD,     /* visits the children that a path had before the change */
    TASK_NEW,     /* visits the children that a path has after the change */
    TASK_NAMES,   /* visits the other hard links of a file */
};

struct task {
    struct task *next;
    enum task_kind kind;
    enum zk_event_type type; /* for TASK_EVENT */
    /* For TASK_EVENT, after.id is the znode. */
    struct view before, after;
    struct history_children children; /* for TASK_OLD and TASK_NEW */
    struct history_links links;       /* for TASK_NAMES; the moment is the index of the change */
    size_t len;
    char path[]; /* as in struct path, NUL-terminated */
};

struct firing {
    struct watches *watches;
    const struct state *state;
    const struct changes *changes;
    struct entry_history history;
    events_tell tell;
    void *arg;
    size_t at;                  /* the index of the next change */
    struct task *tasks, **slot; /* the remaining tasks of the last change, and where to insert the next one */
    struct listing *listing;    /* the listing of the TASK_WATCHED in progress, or NULL */
    struct task *telling;       /* owns the path of `event` */
    struct watch_event event;   /* the event that is being delivered */
    struct watcher **watchers;  /* its recipients; those from index `told` on are still waiting */
    size_t told, watcher_count, watcher_capacity;
};

/* --- paths --- */

/* Appends a name of the znode `id` to a path. Returns false if the path would become too long for clients to use. */
static bool path_push(const struct firing *firing, struct path *path, uint64_t id, struct bytes name)
{
    char room[SHOWN_NAME_BYTES];
    const struct bytes shown = entry_history_name(&firing->history, id, name, room);
    if (path->len + 1 + shown.len > sizeof path->text)
        return false;
    path->text[path->len] = '/';
    memcpy(path->text + path->len + 1, shown.at, shown.len);
    path->len += 1 + shown.len;
    return convert_path_fits((struct bytes){path->text, path->len});
}

/* Builds the path of the name that a change is about. */
static bool path_of(const struct firing *firing, size_t moment, const struct change *change, struct path *path)
{
    return entry_history_path(&firing->history, moment, change->parent, path->text, &path->len) &&
           path_push(firing, path, change->id, bytes_of_text(change->name));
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

/*
 * Returns the current znode for an id, following a change of kind to the new id. If the znode was deleted, returns NULL
 * and sets *deleted to that change.
 */
static const struct node *node_now(const struct firing *firing, uint64_t id, const struct change **deleted)
{
    const struct node *node = state_node(firing->state, id);
    *deleted = NULL;
    while (node == NULL && (*deleted = entry_history_deletion(&firing->history, id)) != NULL && (*deleted)->reshaped) {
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

/* Only collects the watchers. Each is notified in a step of its own, because each needs an ACL check. */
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
    struct path path;
    if (entry_history_path(&firing->history, moment, parent, path.text, &path.len) &&
        convert_path_fits((struct bytes){path.text, path.len}))
        tell(firing, &path, ZK_EVENT_CHILDREN_CHANGED, parent);
}

/* --- paths that lead to another znode than before --- */

static bool view_has_children(const struct firing *firing, struct view view)
{
    struct history_children children = entry_history_children(&firing->history, view.moment, view.id);
    struct bytes name;
    uint64_t id;
    return entry_history_next_child(&firing->history, &children, &id, &name);
}

static struct view view_child(const struct firing *firing, struct view view, struct bytes name)
{
    return (struct view){view.id == 0 ? 0 : entry_history_child(&firing->history, view.moment, view.id, name),
                         view.moment};
}

/* Finds a child by the escaped or long name that clients see. */
static struct view view_shown_child(const struct firing *firing, struct view view, struct bytes shown)
{
    char shortened[LIMIT_NAME_BYTES];
    const struct view child = view_child(firing, view, short_name(shown, false, shortened));
    uint8_t name[LIMIT_NAME_BYTES];
    size_t len;
    if (child.id != 0 || memchr(shown.at, '%', shown.len) == NULL || !convert_shown_name(shown, name, &len))
        return child;
    return view_child(firing, view, (struct bytes){name, len});
}

static void tell_place(struct firing *firing, struct path *path, struct view before, struct view after)
{
    if (before.id == after.id) /* Two hard links of one file look the same. */
        return;
    if (after.id == 0) {
        tell(firing, path, ZK_EVENT_DELETED, before.id);
        return;
    }
    tell(firing, path, before.id == 0 ? ZK_EVENT_CREATED : ZK_EVENT_DATA_CHANGED, after.id);
    if (view_has_children(firing, before) || view_has_children(firing, after))
        tell(firing, path, ZK_EVENT_CHILDREN_CHANGED, after.id);
}

/*
 * Queues the events for a subtree. A directory's event precedes those of its children, but its deletion follows them.
 */
static void tell_tree(struct firing *firing, struct path *path, struct view before, struct view after,
                      bool is_recursive)
{
    if (after.id != 0)
        tell_place(firing, path, before, after);
    if (!is_recursive)
        add_task(firing, TASK_WATCHED, path, before, after);
    if (is_recursive && view_has_children(firing, before))
        add_task(firing, TASK_OLD, path, before, after)->children =
            entry_history_children(&firing->history, before.moment, before.id);
    if (is_recursive && view_has_children(firing, after))
        add_task(firing, TASK_NEW, path, before, after)->children =
            entry_history_children(&firing->history, after.moment, after.id);
    if (after.id == 0)
        tell_place(firing, path, before, after);
}

/* Handles the next watched path below the task's path. Returns false if there is none. */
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

/* Handles the next child of a path that is under a recursive watch. Returns false if there is none. */
static bool next_child(struct firing *firing, struct task *task)
{
    struct path path;
    struct bytes name;
    uint64_t id;
    if (!entry_history_next_child(&firing->history, &task->children, &id, &name))
        return false;
    memcpy(path.text, task->path, task->len);
    path.len = task->len;
    if (!path_push(firing, &path, id, name))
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
    if (path_of(firing, moment, at, &path))
        tell_tree(firing, &path, before, after,
                  watches_are_recursive(firing->watches, (struct bytes){path.text, path.len}));
}

/* --- changes --- */

/* Returns whether this deletion is followed by a rename that puts another znode at the same path. */
static bool is_replaced(const struct firing *firing, size_t at)
{
    const struct change *change = &firing->changes->list[at];
    return change->replaced && at + 1 < firing->changes->count && change[1].kind == CHANGE_RENAME && !change[1].unborn;
}

/* Returns the znode of a change as clients see it. An uncommitted file counts as no znode. */
static struct view view_of(const struct change *change, size_t moment)
{
    return (struct view){change->unborn ? 0 : change->id, moment};
}

/* Queues the events for two znodes that have exchanged their paths. */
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
    const struct change to = {.id = change->id, .parent = change->to_parent, .name = change->to_name};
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
    if (path_of(firing, at, change, &path))
        tell(firing, &path, type, change->id);
    if (type != ZK_EVENT_DATA_CHANGED)
        tell_children(firing, at, change->parent);
}

/* All hard links of a file share its data, so the watchers of the other names are notified too. */
static void fire_other_names(struct firing *firing, size_t at)
{
    add_task(firing, TASK_NAMES, NULL, (struct view){0, 0}, (struct view){0, 0})->links =
        entry_history_links(&firing->history, at, firing->changes->list[at].id);
}

/* Returns false after the last name. */
static bool next_name(struct firing *firing, struct task *task)
{
    const size_t at = task->links.moment;
    const struct change *change = &firing->changes->list[at];
    struct path path;
    struct bytes name;
    uint64_t parent;
    if (!entry_history_next_link(&firing->history, &task->links, &parent, &name))
        return false;
    const bool is_other = parent != change->parent || !bytes_are(name, change->name);
    if (parent != 0 && is_other && entry_history_path(&firing->history, at, parent, path.text, &path.len) &&
        path_push(firing, &path, change->id, name))
        tell(firing, &path, ZK_EVENT_DATA_CHANGED, change->id);
    return true;
}

/* Returns whether this is a file's first write. Clients get only the creation event for it. */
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
    entry_history_init(&firing->history, state, changes);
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
    entry_history_free(&firing->history);
    free(firing->listing);
    free(firing->telling);
    free((void *)firing->watchers);
    free(firing);
}
