#include "fs/mount/events/id_map.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/memory.h"

struct id_range {
    unsigned long first, count;
};

struct id_ranges {
    struct id_range *list;
    size_t count;
};

struct id_map {
    struct id_ranges users, groups;
};

/* Each line has the first id inside the namespace, the first id outside, and the number of ids. */
static void read_id_ranges(const char *path, struct id_ranges *ranges)
{
    char line[128], *rest;
    FILE *file = fopen(path, "re");
    if (!file)
        return;
    while (fgets(line, sizeof line, file)) {
        const unsigned long first = strtoul(line, &rest, 10);
        (void)strtoul(rest, &rest, 10);
        ranges->list = mem_grow(ranges->list, (ranges->count + 1) * sizeof *ranges->list);
        ranges->list[ranges->count++] = (struct id_range){first, strtoul(rest, NULL, 10)};
    }
    fclose(file);
}

struct id_map *id_map_new(void)
{
    struct id_map *map = mem_new(sizeof *map);
    read_id_ranges("/proc/self/uid_map", &map->users);
    read_id_ranges("/proc/self/gid_map", &map->groups);
    return map;
}

void id_map_free(struct id_map *map)
{
    free(map->users.list);
    free(map->groups.list);
    free(map);
}

static bool is_id_mapped(const struct id_ranges *ranges, unsigned long id)
{
    for (size_t i = 0; i < ranges->count; i++)
        if (id >= ranges->list[i].first && id - ranges->list[i].first < ranges->list[i].count)
            return true;
    return !ranges->count;
}

bool id_map_substitute(const struct id_map *map, struct stat *attr)
{
    const bool has_user = is_id_mapped(&map->users, attr->st_uid), has_group = is_id_mapped(&map->groups, attr->st_gid);
    if (!has_user)
        attr->st_uid = geteuid();
    if (!has_group)
        attr->st_gid = getegid();
    return !has_user || !has_group;
}
