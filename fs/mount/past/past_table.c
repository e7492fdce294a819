#include "fs/mount/past/past_table.h"

#include <string.h>

#include "fs/client/text/moment.h"
#include "proto/os/clock.h"

struct past *pasts_find_number(struct pasts *pasts, uint64_t number)
{
    for (size_t i = 0; i < LIMIT_PASTS; i++)
        if (number && atomic_load(&pasts->list[i].left->number) == number)
            return &pasts->list[i];
    return NULL;
}

bool past_has_user(const struct handover_past *left, pid_t process)
{
    for (size_t i = 0; i < LIMIT_PAST_USERS; i++)
        if (process && left->users[i] == process)
            return true;
    return false;
}

/* Returns whether a lookup of `name` by this process refers to this past. With a relative time such as -10m, a process
 * keeps its moment for as long as it uses that moment. A later process gets a later moment. */
static bool is_meant(const struct handover_past *left, const char *name, pid_t process)
{
    const uint64_t now_ms = clock_ms();
    if (!atomic_load(&left->number) || strcmp(left->name, name) != 0)
        return false;
    return !moment_is_relative(name) || now_ms - left->made_ms < PAST_SHARED_MS ||
           (now_ms - left->used_ms < PAST_KEPT_MS && past_has_user(left, process));
}

struct past *pasts_find_moment(struct pasts *pasts, uint64_t directory, const char *name, pid_t process)
{
    struct past *found = NULL;
    for (size_t i = 0; i < LIMIT_PASTS; i++) {
        struct past *past = &pasts->list[i];
        if (is_meant(past->left, name, process) && (!directory || past->left->directory == directory) &&
            (!found || found->left->made_ms < past->left->made_ms))
            found = past;
    }
    return found;
}

void past_drop_tree(struct past *past)
{
    past_tree_unref(past->tree);
    past->tree = NULL;
}

/* Returns a free slot, or else the least recently used one. Returns NULL if calls are waiting on every slot. */
static struct past *find_room(struct pasts *pasts)
{
    struct past *room = NULL;
    for (size_t i = 0; i < LIMIT_PASTS; i++) {
        struct past *past = &pasts->list[i];
        if (!atomic_load(&past->left->number))
            return past;
        if (!past->waiting && (!room || past->left->used_ms < room->left->used_ms))
            room = past;
    }
    return room;
}

int pasts_add(struct pasts *pasts, uint64_t directory, const char *name, pid_t process, struct past **made)
{
    const struct past *other = pasts_find_moment(pasts, 0, name, process);
    struct moment moment;
    int code = other ? ERR_OK : moment_parse(name, &moment);
    struct past *past = code != ERR_OK ? NULL : find_room(pasts);
    if (!past)
        return code != ERR_OK ? code : ERR_TOO_MANY;
    const uint64_t now_ms = clock_ms(), made_ms = other ? other->left->made_ms : now_ms;
    if (other)
        moment = other->left->moment;
    past_drop_tree(past);
    atomic_store(&past->left->number, 0);
    struct handover_past *left = past->left;
    memset((char *)left + sizeof left->number, 0, sizeof *left - sizeof left->number);
    left->directory = directory;
    memcpy(left->name, name, strlen(name) + 1);
    left->moment = moment;
    left->made_ms = made_ms;
    left->used_ms = now_ms;
    atomic_store(&left->number, atomic_fetch_add(&pasts->handover->last_past, 1) + 1);
    *made = past;
    return ERR_OK;
}

bool pasts_drop_unused(struct pasts *pasts)
{
    const uint64_t now_ms = clock_ms();
    bool kept = false;
    for (size_t i = 0; i < LIMIT_PASTS; i++) {
        struct past *past = &pasts->list[i];
        if (past->tree && now_ms - past->left->used_ms >= PAST_KEPT_MS)
            past_drop_tree(past);
        kept |= past->tree != NULL;
    }
    return kept;
}

void pasts_make_room(struct pasts *pasts, const struct past *newest)
{
    for (;;) {
        struct past *oldest = NULL;
        size_t bytes = 0;
        for (size_t i = 0; i < LIMIT_PASTS; i++) {
            struct past *past = &pasts->list[i];
            bytes += past->tree ? past_tree_bytes(past->tree) : 0;
            if (past->tree && past != newest && (!oldest || past->left->used_ms < oldest->left->used_ms))
                oldest = past;
        }
        if (bytes <= LIMIT_PAST_BYTES || !oldest)
            return;
        past_drop_tree(oldest);
    }
}
