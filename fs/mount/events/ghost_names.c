/* This file indexes waiting jobs by name, and handles local changes that overtake them. */
#include <string.h>
#include <utlist.h>

#include "fs/mount/events/ghost_queue_internal.h"
#include "replica/state/base/hash.h"

enum { AGAIN_MAX = 65536 /* own changes that are told once more, over the limit */ };

static struct named **bucket_of_name(struct ghost_queue *queue, uint64_t directory, const char *name)
{
    return &queue->buckets[hash_bytes(name, strlen(name), directory) % NAME_BUCKETS];
}

static void index_name(struct ghost_queue *queue, struct named *named, uint64_t directory, const char *name)
{
    struct named **bucket = bucket_of_name(queue, directory, name);
    named->directory = directory;
    named->name = name;
    DL_PREPEND(*bucket, named);
}

void ghost_index_names(struct ghost_queue *queue, struct waiting *job)
{
    const struct ghost_change *change = &job->job.change;
    bool two = change->kind == GHOST_RENAME || change->kind == GHOST_EXCHANGE;
    job->names[0].job = job->names[1].job = job;
    if (change->parent)
        index_name(queue, &job->names[0], change->parent, change->name);
    if (two)
        index_name(queue, &job->names[1], change->to_parent, change->to_name);
}

void ghost_unindex_names(struct ghost_queue *queue, struct waiting *job)
{
    for (size_t i = 0; i < sizeof job->names / sizeof *job->names; i++) {
        struct named *named = &job->names[i];
        if (named->name)
            DL_DELETE(*bucket_of_name(queue, named->directory, named->name), named);
    }
}

static bool brings_directory(const struct named *named)
{
    const struct ghost_change *change = &named->job->job.change;
    const bool is_target = named == &named->job->names[1];
    if (change->kind == GHOST_CREATE)
        return change->returns;
    return (is_target || change->kind == GHOST_EXCHANGE) && change->parent != change->to_parent &&
           (is_target ? change->node_kind : change->other_kind) == KIND_DIRECTORY;
}

bool ghost_queue_moves_here(struct ghost_queue *queue, uint64_t directory, const char *name)
{
    const struct named *named;
    DL_FOREACH((queue->jobs ? *bucket_of_name(queue, directory, name) : NULL), named)
    {
        if (!named->job->told && named->directory == directory && !strcmp(named->name, name) && brings_directory(named))
            return true;
    }
    return false;
}

/* Describes what a local change does to one name: which node had it before, and whether any node has it afterwards. */
struct own_name {
    uint64_t directory;
    const char *name;
    uint64_t before; /* 0: nobody */
    bool gone;       /* `before` is removed */
    bool taken;      /* there is somebody after */
};

static void make_void(struct ghost_queue *queue, struct waiting *job)
{
    job->job.is_void = true;
    ghost_forget_repeated(queue, job);
}

/* Adjusts a waiting change of content or attributes whose node loses this name. Unless the node is gone, its watchers
 * still get the event, under the name that the kernel has for it. */
static void overtake_content(struct ghost_queue *queue, const struct own_name *own, struct waiting *job)
{
    if (job->taken || job->job.change.id != own->before)
        return;
    if (own->gone)
        make_void(queue, job);
    else
        job->job.change.nameless = true;
}

/* Returns whether the name exists after this job has been announced. */
static bool leaves_somebody(const struct named *named)
{
    enum ghost_kind kind = named->job->job.change.kind;
    return kind == GHOST_CREATE || kind == GHOST_EXCHANGE || named == &named->job->names[1];
}

/* Returns whether watchers would be wrong about the name after all waiting jobs are announced. If the newest of those
 * creates the node that the local change took from this name, that job is made void. */
static bool overtake_name(struct ghost_queue *queue, const struct own_name *own)
{
    bool newest = true, remains = false, wrong = false;
    struct named *named;
    DL_FOREACH(*bucket_of_name(queue, own->directory, own->name), named)
    {
        struct waiting *job = named->job;
        if (job->told || job->job.is_void || named->directory != own->directory || strcmp(named->name, own->name))
            continue;
        if (!ghost_structural(job->job.change.kind)) {
            overtake_content(queue, own, job);
            continue;
        }
        if (newest && job->job.change.kind == GHOST_CREATE && job->job.change.id == own->before) {
            make_void(queue, job);
        } else if (!remains) {
            wrong = own->taken || leaves_somebody(named);
            remains = true;
        }
        newest = false;
    }
    return wrong;
}

void ghost_queue_overtake(struct ghost_queue *queue, const struct ghost_change *change)
{
    bool exchange = change->kind == GHOST_EXCHANGE, two = exchange || change->kind == GHOST_RENAME;
    bool deleted = change->kind == GHOST_DELETE, created = change->kind == GHOST_CREATE;
    struct ghost_change late[2];
    size_t count;
    bool wrong = overtake_name(queue, &(struct own_name){.directory = change->parent,
                                                         .name = change->name,
                                                         .before = created ? 0 : change->id,
                                                         .gone = deleted && !change->linked,
                                                         .taken = created || exchange});
    if (two)
        wrong |= overtake_name(queue, &(struct own_name){.directory = change->to_parent,
                                                         .name = change->to_name,
                                                         .before = change->other,
                                                         .gone = !exchange && !change->linked,
                                                         .taken = true});
    /* This may exceed the limit, because each such change is a call that waited for its commit. If a directory is stuck
     * for so long that AGAIN_MAX is reached, its watchers have to look again. */
    if (wrong && queue->jobs < queue->limit + AGAIN_MAX)
        ghost_enqueue(queue, change);
    count = ghost_diff_overtake(queue->diff, change, late);
    for (size_t i = 0; i < count; i++)
        ghost_enqueue(queue, &late[i]);
}
