#include "fs/recipes/returning.h"

#include <fnmatch.h>

#include "fs/recipes/base/mounted.h"
#include "fs/recipes/base/outage.h"
#include "proto/base/memory.h"

struct rendered_entry {
    char *path;
    struct scan_state state; /* Only an entry that can return has its content. */
    bool can_return;
    uint64_t found_ms; /* When the file first showed the entry with that inode. */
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

static const struct rendered_entry *find_rendered(const struct returning *returning, const char *path)
{
    const struct rendered_entry *entry;
    HASH_FIND_STR(returning->entries, path, entry);
    return entry;
}

void returning_note_rendered(struct returning *returning, const struct scan *scan, uint64_t now_ms)
{
    struct returning next = {0};
    for (const struct scan_entry *entry = scan->entries; entry != NULL; entry = entry->hh.next) {
        const struct rendered_entry *old = find_rendered(returning, entry->path);
        const bool is_known = old != NULL && old->state.status.st_ino == entry->state.status.st_ino;
        struct rendered_entry *added = mem_new(sizeof *added);
        added->path = mem_text(entry->path);
        added->can_return = is_known ? old->can_return : can_return(entry->path);
        added->found_ms = is_known ? old->found_ms : now_ms;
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
    if (!old->can_return)
        return scan_state_is_untouched(&old->state, now);
    return can_return(entry->path) && old->state.status.st_size == now->status.st_size &&
           bytes_equal(file_data_bytes(&old->state.content), file_data_bytes(&now->content));
}

static bool has_only_lost_ephemerals(const struct returning *returning, const struct scan *scan, uint64_t outage_ms)
{
    bool is_from_before = false;
    /* As many new entries have replaced the missing ones. */
    if (HASH_COUNT(scan->entries) >= HASH_COUNT(returning->entries))
        return false;
    for (const struct rendered_entry *old = returning->entries; old != NULL; old = old->hh.next) {
        const struct scan_entry *present;
        HASH_FIND_STR(scan->entries, old->path, present);
        if (present == NULL && !old->can_return)
            return false;
        is_from_before |= present == NULL && old->found_ms <= outage_ms;
    }
    for (const struct scan_entry *entry = scan->entries; entry != NULL && is_from_before; entry = entry->hh.next)
        if (!may_wait(find_rendered(returning, entry->path), entry))
            return false;
    return is_from_before;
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
