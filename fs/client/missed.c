#include "fs/client/missed.h"

#include <stdlib.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/apply/changes.h"

void missed_free(struct missed *missed)
{
    view_bytes_free(&missed->records);
    missed->complete = false;
}

/* The replica's list ends at the step that brings it. The changes of later steps continue it. */
void missed_note(struct missed *missed, const struct view_step *step)
{
    if (step->missed.len > 0)
        view_append(&missed->records, (struct bytes){step->missed.at, step->missed.len});
    if (missed->complete && step->changes.count > 0)
        view_write_missed(&missed->records, &step->changes);
    missed->complete |= step->missed_end;
    if (missed->records.len > LIMIT_MISSED_BYTES)
        missed_free(missed);
}

void missed_join(struct missed *missed, struct missed *later)
{
    if (!missed->complete || !later->complete || missed->records.len + later->records.len > LIMIT_MISSED_BYTES)
        missed_free(missed);
    else if (later->records.len > 0)
        view_append(&missed->records, (struct bytes){later->records.at, later->records.len});
    missed_free(later);
}

struct ids {
    uint64_t *list;
    size_t count, capacity;
};

static void add_id(struct ids *ids, uint64_t id)
{
    ids->list = mem_reserve(ids->list, &ids->capacity, ids->count + 1, sizeof *ids->list);
    ids->list[ids->count++] = id;
}

static void sort_ids(struct ids *ids)
{
    if (ids->count > 1)
        qsort(ids->list, ids->count, sizeof *ids->list, number_compare);
}

static bool has_id(const struct ids *ids, uint64_t id)
{
    return ids->count > 0 && bsearch(&id, ids->list, ids->count, sizeof id, number_compare) != NULL;
}

static bool places_name(const struct change *change)
{
    return change->kind == CHANGE_CREATE || change->kind == CHANGE_DELETE || change->kind == CHANGE_RENAME;
}

/* The ids of the names that the missed changes create, delete or rename, and of the znodes that they affect. */
struct mentioned {
    struct ids names, znodes;
};

/* A deletion that no missed change explains is marked as hidden: the name has only left the view. */
static bool is_unexplained(const void *arg, struct change *change)
{
    const struct mentioned *mentioned = arg;
    change->hidden = change->kind == CHANGE_DELETE;
    if (places_name(change))
        return !has_id(&mentioned->names, change->name_id);
    return !change_is_of_tree(change) || !has_id(&mentioned->znodes, change->id);
}

bool missed_tell(const struct missed *missed, struct changes *difference, missed_told *tell, void *arg)
{
    struct bytes records = {missed->records.at, missed->records.len};
    struct changes changes = {0};
    struct mentioned mentioned = {0};
    if (!missed->complete)
        return false;
    while (view_next_missed(&records, &changes)) {
        for (size_t i = 0; i < changes.count; i++) {
            if (places_name(&changes.list[i]))
                add_id(&mentioned.names, changes.list[i].name_id);
            if (change_is_of_tree(&changes.list[i]))
                add_id(&mentioned.znodes, changes.list[i].id);
        }
        tell(arg, &changes);
    }
    sort_ids(&mentioned.names);
    sort_ids(&mentioned.znodes);
    changes_filter(difference, is_unexplained, &mentioned);
    changes_free(&changes);
    free(mentioned.names.list);
    free(mentioned.znodes.list);
    return true;
}
