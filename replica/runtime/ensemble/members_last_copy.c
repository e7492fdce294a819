#include "replica/runtime/ensemble/members_last_copy.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/memory.h"
#include "replica/backup/last_copy.h"
#include "replica/runtime/history/disk_room.h"

enum {
    CHECK_MS = 1000,
    REPORT_LASTS_MS = 2000, /* A member reports at each tick while it has a file, and may then fall silent. */
};

/* --- saving --- */

/* Returns 0 or an errno. Half of the free space stays, because the replica needs room for a snapshot to rejoin. */
static int save_state(const struct replica *replica, const char *path)
{
    const uint64_t max_bytes = store_room_bytes(replica->store) / 2;
    if (disk_room_snapshot_bytes(replica) > max_bytes)
        return ENOSPC;
    return last_copy_write(path, replica->state, clock_wall_ns(), max_bytes);
}

/* The next start no longer knows what was committed, and cuts the log. If a snapshot prevents that, each start ends
 * here again, and finds its file. */
void members_keep_last_copy(const struct replica *replica)
{
    char *path = last_copy_path(replica->history.data_directory, store_last_zxid(replica->store));
    const int error = access(path, F_OK) == 0 ? 0 : save_state(replica, path);
    if (error == 0)
        report(REPORT_ERROR,
               "the leader lacks committed writes, which are kept in the backup %s. Move that file to a safe place",
               path);
    else
        report(REPORT_ERROR, "the leader lacks committed writes, which cannot be kept in %s: %s", path,
               strerror(error));
    free(path);
}

/* --- telling --- */

void members_find_last_copy(struct replica *replica)
{
    free(replica->ensemble.last_copy);
    replica->ensemble.last_copy = last_copy_find(replica->history.data_directory);
}

void members_check_last_copy(struct replica *replica, uint64_t now_ms)
{
    struct ensemble_part *ensemble = &replica->ensemble;
    if (!ensemble->last_copy || now_ms < ensemble->last_copy_due_ms)
        return;
    ensemble->last_copy_due_ms = now_ms + CHECK_MS;
    if (access(ensemble->last_copy, F_OK) != 0)
        members_find_last_copy(replica);
}

/* What a member repeats about others is ignored, or a line would go round for ever. */
void members_hear_last_copy(struct member *member, struct bytes notice)
{
    for (struct last_copy_notice copy; last_copy_next(&notice, &copy);)
        if (copy.id == member->id)
            snprintf(member->report.last_copy, sizeof member->report.last_copy, "%.*s", (int)copy.path.len,
                     (const char *)copy.path.at);
}

static void append_line(char *notice, size_t cap, uint32_t id, const char *path)
{
    char *text = NULL;
    size_t len;
    FILE *to = mem_check(open_memstream(&text, &len));
    fprintf(to, "%s%s", notice, *notice ? "\n" : "");
    last_copy_print(to, (struct last_copy_notice){id, bytes_of_text(path)});
    fclose(to);
    if (len < cap)
        memcpy(notice, mem_check(text), len + 1);
    free(text);
}

void members_name_last_copies(const struct replica *replica, char *notice, size_t cap)
{
    if (replica->ensemble.last_copy)
        append_line(notice, cap, replica->id, replica->ensemble.last_copy);
    for (size_t i = 0; i < replica->ensemble.member_count; i++) {
        const struct member *member = replica->ensemble.members[i];
        if (*member->report.last_copy && clock_ms() - member->report.at_ms <= REPORT_LASTS_MS)
            append_line(notice, cap, member->id, member->report.last_copy);
    }
}
