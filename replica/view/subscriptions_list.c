/* subscriptions_list.c - lists what a mount asks for, in slices between the entries' steps: see subscriptions.h. */
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/principal.h"
#include "replica/view/subscriptions_internal.h"

/* --- jobs --- */

void holder_add_job(struct holder *holder, const struct job *job, bool first)
{
    struct job *added = mem_alloc(sizeof *added);
    *added = *job;
    if (first)
        DL_PREPEND(holder->jobs, added);
    else
        DL_APPEND(holder->jobs, added);
    holder->job_count++;
}

static void end_job(struct holder *holder, struct job *job)
{
    DL_DELETE(holder->jobs, job);
    holder->job_count--;
    free(job);
}

void holder_drop_jobs(struct holder *holder)
{
    while (holder->jobs)
        end_job(holder, holder->jobs);
}

int holder_ask(struct holder *holder, enum hold_kind kind, uint64_t id, uint64_t number)
{
    bool more = kind == HOLD_NODE || kind == HOLD_NAMES;
    if (holder->job_count >= LIMIT_HOLDS || (more && holder->count >= LIMIT_HOLDS && !hold_find(holder, id)))
        return ERR_TOO_MANY;
    holder->ahead = kind == HOLD_NAMES ? HOLDS_AHEAD_BYTES : 0;
    const bool keeps = kind == HOLD_KEEP;
    struct job job = {.kind = keeps ? HOLD_ALL : kind, .id = id, .number = number, .keeps = keeps, .asked = true};
    /* The file may be replaced before the job runs, and the new file must then come with its content too. */
    job.begun = kind == HOLD_CONTENT && holder_want_content(holder, id);
    holder_add_job(holder, &job, false);
    return ERR_OK;
}

/* --- records --- */

static void write_directory(struct holds *holds, struct holder *holder, const struct state *state,
                            const struct node *directory)
{
    if (holder_may_not_read(holder, state, directory))
        view_write_passage(holder_step(holds, holder), directory);
    else
        view_write_file(holder_step(holds, holder), directory,
                        &(struct view_form){.masked = acl_is_masked(state, holder->principal, directory)});
}

void holder_write_whole(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node)
{
    if (node_has_names(node) && holder_may_not_read(holder, state, node)) {
        view_write_passage(holder_step(holds, holder), node);
        return;
    }
    if (node_has_names(node))
        write_directory(holds, holder, state, node);
    else if (node_is_further(node))
        view_write_node(holder_step(holds, holder), node, VIEW_WHOLE, NULL);
    else
        holder_write_file(holds, holder, state, node, NULL);
    if (!node_is_further(node))
        view_write_locks(holder_step(holds, holder), state, node_own_id(node));
}

void holder_write_sums(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node)
{
    for (; node; node = node_parent(state, node))
        if (node_has_names(node) && !holder_may_not_read(holder, state, node))
            view_write_sums(holder_step(holds, holder), node);
}

void holder_hold_place(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node)
{
    if (holder_sight(holder, state, node, true) == SIGHT_PLACE)
        holder_make_known(holds, holder, state, node_parent(state, node));
}

void holder_keep_named(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node)
{
    const bool told = holder_told_below(holds, state, holder, node_parent(state, node));
    if ((told && !holder_is_user(holder, state)) || HOLDS_BUG(OTHER_NAME))
        return;
    holder_hold_place(holds, holder, state, node);
    hold_add(holds, holder, node_own_id(node), HOLD_NODE);
}

bool holder_sees_elsewhere(const struct holds *holds, const struct state *state, const struct holder *holder,
                           const struct node *node)
{
    for (const struct node *name = node_is_further(node) ? NULL : node_next_name(node); name;
         name = node_next_name(name))
        if (holder_told_below(holds, state, holder, node_parent(state, name)))
            return true;
    return false;
}

void holder_write_way(struct holds *holds, struct holder *holder, const struct state *state,
                      const struct node *directory)
{
    if (!holder->jobs || !node_parent(state, directory) || holder->way == node_own_id(directory) ||
        hold_find(holder, node_own_id(directory)))
        return;
    holder_write_way(holds, holder, state, node_parent(state, directory));
    write_directory(holds, holder, state, directory);
    holder->way = node_own_id(directory);
}

void holder_write_target(struct holds *holds, struct holder *holder, const struct state *state, const struct node *name)
{
    holder_keep_named(holds, holder, state, node_znode(name));
    holder_write_linked(holds, holder, state, name);
}

static void write_child(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node)
{
    if (node_is_further(node))
        holder_write_target(holds, holder, state, node);
    holder_write_whole(holds, holder, state, node);
}

/* --- listing --- */

static bool has_room(const struct holder *holder)
{
    return holder->owed.len - holder->sent < HOLDER_SLICE_BYTES;
}

/* Only the first job can have begun. A moved name becomes the last in its directory, even if it stays in the same
 * one. */
void holder_note_departure(struct holder *holder, uint64_t id)
{
    if (holder->jobs && holder->jobs->after == id)
        holder->jobs->after = 0;
}

void holder_note_unheld(struct holder *holder, uint64_t id)
{
    if (!holder->jobs || holder->jobs->id != id)
        return;
    holder->jobs->after = 0;
    holder->jobs->begun = false;
}

static const struct node *next_child(const struct state *state, const struct node *directory, uint64_t after)
{
    const struct node *last = after ? state_entry(state, after) : NULL;
    return last && node_parent(state, last) == directory ? node_next_sibling(last) : node_first_child(directory);
}

/* Returns true once all children are listed. */
static bool list_children(struct holds *holds, struct holder *holder, const struct state *state,
                          const struct node *directory, struct job *job)
{
    const struct node *child = next_child(state, directory, job->after);
    for (; child && has_room(holder); child = node_next_sibling(child)) {
        write_child(holds, holder, state, child);
        job->after = node_own_id(child);
    }
    return !child;
}

/* Drops all holds but `id` and those that keep content: a mount that holds the whole tree needs no others. */
static void drop_other_holds(struct holds *holds, struct holder *holder, uint64_t id)
{
    struct hold *hold, *next;
    HASH_ITER(hh, holder->holds, hold, next)
    if (hold->id != id && !hold->keeps)
        hold_remove(holds, hold);
}

static void begin_listing(struct holds *holds, struct holder *holder, const struct state *state,
                          const struct node *node, struct job *job)
{
    job->begun = true;
    holder_make_known(holds, holder, state, node_parent(state, node));
    holder_write_whole(holds, holder, state, node);
    const bool keeps = job->keeps && (job->asked || !holder_keeps(holds, state, holder, node));
    if (job->kind != HOLD_ALL || keeps || !holder_covers(holds, state, holder, node))
        hold_add(holds, holder, job->id, job->kind);
    if (keeps)
        hold_find(holder, job->id)->keeps = true;
    if (job->kind == HOLD_ALL && job->id == ROOT_ID && !holder_is_user(holder, state))
        drop_other_holds(holds, holder, job->id);
}

/* Queues the subdirectories: all of them for HOLD_ALL, otherwise as many as the look-ahead allows. */
static void go_on_below(struct holder *holder, const struct node *directory, const struct job *job)
{
    const struct node *child = node_first_child(directory);
    if (job->kind == HOLD_ALL)
        holder_add_job(holder, &(struct job){.number = job->number}, true);
    for (; child && (job->kind == HOLD_ALL || holder->ahead); child = node_next_sibling(child)) {
        if (!node_has_names(child))
            continue;
        const struct job below = {
            .kind = job->kind, .id = node_own_id(child), .ahead = job->kind == HOLD_NAMES, .keeps = job->keeps};
        const struct hold *hold = hold_find(holder, below.id);
        if (below.ahead && hold && hold->kind >= HOLD_NAMES)
            continue;
        if (below.ahead && holder->job_count + holder->count >= LIMIT_HOLDS / 2)
            return;
        holder_add_job(holder, &below, !below.ahead);
    }
}

/* --- the way to what may be read --- */

/* Lists only the names that lead to a granted directory. HOLD_ALL then covers everything below the granted
 * directories. */
static void list_passages(struct holds *holds, struct holder *holder, const struct state *state,
                          const struct node *directory, struct job *job)
{
    uint32_t index = 0;
    const struct node *granted;
    holder_make_known(holds, holder, state, directory);
    if (job->kind == HOLD_ALL)
        holder_add_job(holder, &(struct job){.number = job->number}, true);
    while ((granted = principal_next_grant(state, holder->principal, directory, &index))) {
        holder_make_known(holds, holder, state, granted);
        if (job->kind == HOLD_ALL && granted != directory) /* A user may be granted a directory that it cannot read. */
            holder_add_job(holder, &(struct job){.kind = HOLD_ALL, .id = node_own_id(granted), .keeps = job->keeps},
                           true);
    }
    view_write_id(holder_step(holds, holder), VIEW_LISTED, job->id);
    if (job->kind == HOLD_ALL)
        job->number = 0;
}

void holder_hold_node(struct holds *holds, struct holder *holder, const struct state *state, const struct node *node)
{
    if (holder_may_not_read(holder, state, node) && !holder_is_on_way(holder, state, node))
        return;
    holder_hold_place(holds, holder, state, node);
    holder_write_whole(holds, holder, state, node);
    hold_add(holds, holder, node_own_id(node), HOLD_NODE);
    /* The holder may know a directory above its grants only while a grant is below, so it must hear when that ends. */
    if (node_parent_id(node) && holder_may_not_read(holder, state, node))
        holder_make_known(holds, holder, state, principal_next_grant(state, holder->principal, node, &(uint32_t){0}));
}

/* Returns true when the job is done. */
static bool list_names(struct holds *holds, struct holder *holder, const struct state *state, struct job *job)
{
    const struct node *node = state_node(state, job->id);
    const size_t owed = holder->owed.len;
    if (node && !node_has_names(node) && !holder_told_below(holds, state, holder, node_parent(state, node)))
        holder_hold_node(holds, holder, state, node);
    if (!node || !node_has_names(node))
        return true;
    if (holder_may_not_read(holder, state, node)) {
        if (holder_is_on_way(holder, state, node))
            list_passages(holds, holder, state, node, job);
        return true;
    }
    /* A view that is being reloaded after a reconnect has already received these names for an earlier request. */
    if (holder->interests && job->kind == HOLD_NAMES && !job->begun && holder_covers(holds, state, holder, node))
        return true;
    if (!job->begun)
        begin_listing(holds, holder, state, node, job);
    bool done = list_children(holds, holder, state, node, job);
    const size_t written = holder->owed.len - owed;
    if (job->ahead)
        holder->ahead -= written < holder->ahead ? written : holder->ahead;
    if (!done)
        return false;
    view_write_id(holder_step(holds, holder), VIEW_LISTED, job->id);
    go_on_below(holder, node, job);
    if (job->kind == HOLD_ALL)
        job->number = 0; /* the answer follows the listings of the subdirectories */
    return true;
}

static bool do_job(struct holds *holds, struct holder *holder, const struct state *state, struct job *job)
{
    if (job->ahead && !holder->ahead && !job->begun)
        return true;
    if (job->kind == HOLD_NAMES || job->kind == HOLD_ALL)
        return list_names(holds, holder, state, job);
    const struct node *node = job->kind == HOLD_MISSED ? NULL : state_node(state, job->id);
    if (job->kind == HOLD_MISSED)
        holder_write_missed(holds, holder, state, job->id);
    else if (node && job->kind == HOLD_NODE)
        holder_hold_node(holds, holder, state, node);
    else if (node && job->kind == HOLD_SUMS)
        holder_write_sums(holds, holder, state, node);
    else if (node && job->kind == HOLD_UNKEEP)
        holder_unkeep(holds, holder, state, job->id);
    else if (node && job->kind == HOLD_CONTENT && (job->begun || holder_want_content(holder, job->id)))
        holder_write_content(holds, holder, state, node);
    return true;
}

bool holder_work(struct holds *holds, struct holder *holder, const struct state *state)
{
    if (holder->must_restart)
        return false;
    while (holder->jobs && has_room(holder)) {
        struct job *job = holder->jobs;
        if (!do_job(holds, holder, state, job))
            break;
        if (job->number)
            view_write_id(holder_step(holds, holder), VIEW_ANSWER, job->number);
        end_job(holder, job);
    }
    holds_end_steps(holds, state, 0, 0);
    return holder->jobs;
}
