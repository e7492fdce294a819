#include "fs/recipes/base/name_set.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>

#include "proto/base/memory.h"

int name_collate(const char *a, const char *b)
{
    const int order = strcoll(a, b);
    return order != 0 ? order : strcmp(a, b);
}

static int collate(const void *left, const void *right)
{
    return name_collate(*(const char *const *)left, *(const char *const *)right);
}

const char *name_set_at(const struct name_set *set, size_t index)
{
    assert(index < set->count);
    return set->slots[set->first + index];
}

/* Sets the index that the name has or would get, and returns whether the set has the name. */
static bool bisect_names(const struct name_set *set, const char *name, size_t *index)
{
    size_t low = 0, high = set->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (collate(&set->slots[set->first + middle], &name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    *index = low;
    return low < set->count && strcmp(name_set_at(set, low), name) == 0;
}

bool name_set_has(const struct name_set *set, const char *name)
{
    size_t index;
    return bisect_names(set, name, &index);
}

static void move_slots(struct name_set *set, size_t to, size_t from, size_t count)
{
    memmove(set->slots + to, set->slots + from, count * sizeof *set->slots);
}

static void insert_name(struct name_set *set, size_t index, const char *name)
{
    if (set->first > 0 && index < set->count / 2) {
        move_slots(set, set->first - 1, set->first, index);
        set->first--;
    } else {
        set->slots = mem_check(mem_reserve(set->slots, &set->room, set->first + set->count + 1, sizeof *set->slots));
        move_slots(set, set->first + index + 1, set->first + index, set->count - index);
    }
    set->slots[set->first + index] = mem_text(name);
    set->count++;
}

bool name_set_add(struct name_set *set, const char *name)
{
    size_t index;
    if (bisect_names(set, name, &index))
        return false;
    insert_name(set, index, name);
    return true;
}

bool name_set_remove(struct name_set *set, const char *name)
{
    size_t index;
    if (!bisect_names(set, name, &index))
        return false;
    free(set->slots[set->first + index]);
    move_slots(set, set->first + 1, set->first, index);
    set->first++;
    set->count--;
    if (set->first > set->count) {
        move_slots(set, 0, set->first, set->count);
        set->first = 0;
    }
    return true;
}

void name_set_clear(struct name_set *set)
{
    for (size_t i = 0; i < set->count; i++)
        free(set->slots[set->first + i]);
    free(set->slots);
    *set = (struct name_set){0};
}

int name_set_list(struct name_set *set, const char *directory, bool (*wants)(const char *name))
{
    name_set_clear(set);
    DIR *listing = opendir(directory);
    if (listing == NULL)
        return errno;
    errno = 0;
    for (const struct dirent *entry; (entry = readdir(listing)) != NULL; errno = 0) {
        const char *name = entry->d_name;
        if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && (wants == NULL || wants(name)))
            insert_name(set, set->count, name);
    }
    const int error = errno;
    closedir(listing);
    if (error != 0)
        name_set_clear(set);
    if (set->count > 1)
        qsort(set->slots, set->count, sizeof *set->slots, collate);
    return error;
}

bool is_visible_name(const char *name)
{
    return name[0] != '.';
}
