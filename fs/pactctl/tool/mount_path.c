#include "fs/pactctl/tool/mount_path.h"

#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"
#include "proto/os/mountinfo.h"

static bool is_quiet;

static const struct paths *mount_points(void)
{
    static struct paths points;
    static bool is_read;
    struct mountinfo table;
    if (is_read)
        return &points;
    is_read = true;
    mountinfo_open(&table, 0);
    for (size_t room = 0; mountinfo_next(&table);) {
        if (strcmp(table.type, MOUNT_TYPE) != 0)
            continue;
        points.list = mem_reserve(points.list, &room, points.count + 1, sizeof *points.list);
        points.list[points.count++] = mem_text(table.point);
    }
    mountinfo_close(&table);
    return &points;
}

char *mount_path_split(struct where at, struct bytes *rest)
{
    const struct paths *points = mount_points();
    const char *path = at.path.at, *found = NULL;
    for (size_t i = 0, longest = 0; at.id == ROOT_ID && i < points->count; i++) {
        const size_t len = strlen(points->list[i] + 1);
        if (len <= longest || !bytes_begin_with(at.path, points->list[i] + 1) ||
            (len < at.path.len && path[len] != '/'))
            continue;
        found = points->list[i];
        longest = len;
        *rest = len < at.path.len ? (struct bytes){path + len + 1, at.path.len - len - 1} : bytes_of_text("");
    }
    return found != NULL ? mem_text(found) : NULL;
}

void mount_path_warn(struct where at)
{
    struct bytes rest = {0};
    char *point = is_quiet ? NULL : mount_path_split(at, &rest);
    if (point == NULL)
        return;
    is_quiet = true;
    fail("warning: %s is a mount point, but the paths of pactctl begin at the root of the tree: did you mean /%.*s?",
         point, (int)rest.len, (const char *)rest.at);
    free(point);
}

void mount_path_allow(void)
{
    is_quiet = true;
}
