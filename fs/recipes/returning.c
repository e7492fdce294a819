#include "fs/recipes/returning.h"

#include <fnmatch.h>

#include "fs/recipes/base/mounted.h"
#include "fs/recipes/base/outage.h"
#include "proto/base/memory.h"

struct rendered_entry {
    char *path;
    struct scan_state state; /* Only an entry that can return has its content. */
    bool can_return;
    uint64_t found_ms;     /* When the file first showed the entry with that inode. */
    uint64_t data_version; /* of a directory's own data */
    struct rendered_entry *parent;
    /* How a directory's children differ in the scan that is being judged. */
    size_t lost_children, new_children;
    UT_hash_handle hh;
};

/* A sequence number is never used again, and the loss of such an entry makes another one the leader. The two zeros keep
 * most random names from counting as numbered. A symlink is judged by itself, and not by its target. */
static bool can_return(const char *path)
{
    struct stat status;
    uint64_t session;
    return mounted_number(path, "user.pact.ephemeral_owner", &session) == 0 && session != 0 &&
           fnmatch("*00[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]*", basename(path), 0) != 0 &&
           lstat(path, &status) == 0 && !S_ISLNK(status.st_mode);
}

/* Returns NULL also if `scanned` is NULL. */
static struct rendered_entry *find_rendered(const struct returning *returning, const struct scan_entry *scanned)
{
    struct rendered_entry *entry = NULL;
    if (scanned != NULL)
        HASH_FIND_STR(returning->entries, scanned->path, entry);
    return entry;
}

/* A scan shows a change of a directory's data only by the times, which each change of a name moves too. */
static uint64_t data_version_of(const struct scan_entry *entry)
{
    uint64_t version = 0;
    if (S_ISDIR(entry->state.status.st_mode))
        mounted_number(entry->path, "user.pact.version", &version);
    return version;
}

void returning_note_rendered(struct returning *returning, const struct scan *scan, uint64_t now_ms)
{
    struct returning next = {0};
    for (const struct scan_entry *entry = scan->entries; entry != NULL; entry = entry->hh.next) {
        const struct rendered_entry *old = find_rendered(returning, entry);
        const bool is_known = old != NULL && old->state.status.st_ino == entry->state.status.st_ino;
        struct rendered_entry *added = mem_new(sizeof *added);
        added->path = mem_text(entry->path);
        added->can_return = is_known ? old->can_return : can_return(entry->path);
        added->found_ms = is_known ? old->found_ms : now_ms;
        added->data_version = data_version_of(entry);
        added->parent = find_rendered(&next, entry->parent);
        added->state = entry->state;
        added->state.content = added->can_return ? file_data_copy(&entry->state.content) : (struct file_data){0};
        next.has_ephemerals |= added->can_return;
        HASH_ADD_KEYPTR(hh, next.entries, added->path, (unsigned)strlen(added->path), added);
    }
    returning_clear(returning);
    *returning = next;
}

/* A new ephemeral entry may wait, because the file would otherwise send all requests to the first service that
 * registers. An entry with new content may name a new leader, and must not wait. */
static bool may_wait(const struct rendered_entry *old, const struct scan_entry *entry)
{
    const struct scan_state *now = &entry->state;
    if (old == NULL)
        return can_return(entry->path);
    if (old->state.status.st_ino == now->status.st_ino && old->data_version != data_version_of(entry))
        return false;
    if (!old->can_return)
        return scan_state_is_untouched(&old->state, now);
    return can_return(entry->path) && old->state.status.st_size == now->status.st_size &&
           bytes_equal(file_data_bytes(&old->state.content), file_data_bytes(&now->content));
}

/* Counts the missing entries in their directories. Returns whether all of them can return, and one is from before the
 * outage. */
static bool count_lost_entries(struct returning *returning, const struct scan *scan, uint64_t outage_ms)
{
    bool is_from_before = false;
    /* A directory comes before its children, so its counts are reset in time. */
    for (struct rendered_entry *old = returning->entries; old != NULL; old = old->hh.next) {
        const struct scan_entry *present;
        old->lost_children = old->new_children = 0;
        HASH_FIND_STR(scan->entries, old->path, present);
        if (present != NULL)
            continue;
        if (!old->can_return || old->parent == NULL)
            return false;
        old->parent->lost_children++;
        is_from_before |= old->found_ms <= outage_ms;
    }
    return is_from_before;
}

/* If a directory has as many new names as it has lost, its services were replaced, as a primary is by its standby. */
static bool has_only_lost_ephemerals(struct returning *returning, const struct scan *scan, uint64_t outage_ms)
{
    if (HASH_COUNT(scan->entries) >= HASH_COUNT(returning->entries) || !count_lost_entries(returning, scan, outage_ms))
        return false;
    for (const struct scan_entry *entry = scan->entries; entry != NULL; entry = entry->hh.next) {
        const struct rendered_entry *old = find_rendered(returning, entry);
        struct rendered_entry *parent = find_rendered(returning, entry->parent);
        if (!may_wait(old, entry))
            return false;
        if (old == NULL && parent != NULL && ++parent->new_children == parent->lost_children)
            return false;
    }
    return true;
}

uint64_t returning_wait_until(struct returning *returning, const struct scan *scan, uint64_t outage_ms, uint64_t now_ms)
{
    if (!has_only_lost_ephemerals(returning, scan, outage_ms))
        return 0;
    if (returning->missing_ms == 0)
        returning->missing_ms = now_ms;
    return outage_return_deadline(outage_ms, returning->missing_ms);
}

void returning_clear(struct returning *returning)
{
    struct rendered_entry *entry = returning->entries;
    HASH_CLEAR(hh, returning->entries);
    for (struct rendered_entry *next; entry != NULL; entry = next) {
        next = entry->hh.next;
        free(entry->path);
        free(entry->state.content.at);
        free(entry);
    }
    *returning = (struct returning){0};
}
