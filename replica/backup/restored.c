#include "replica/backup/restored.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/little_endian.h"
#include "replica/state/base/hash.h"

enum { PREFIX_BYTES = sizeof STAGED_BACKUP_PREFIX - 1, MARK_BYTES = 8, MARK_AT = CLUSTER_ID_BYTES - MARK_BYTES };

struct staged_backup staged_backup_for(const uint8_t replaces[CLUSTER_ID_BYTES])
{
    struct staged_backup staged = {.name = STAGED_BACKUP_PREFIX};
    memcpy(staged.replaces, replaces, CLUSTER_ID_BYTES);
    for (size_t i = 0; i < CLUSTER_ID_BYTES; i++)
        snprintf(staged.name + PREFIX_BYTES + 2 * i, sizeof "00", "%02x", replaces[i]);
    return staged;
}

bool staged_backup_parse(const char *name, struct staged_backup *staged)
{
    uint8_t replaces[CLUSTER_ID_BYTES];
    if (strlen(name) != sizeof staged->name - 1)
        return false;
    for (size_t i = 0; i < CLUSTER_ID_BYTES; i++) {
        const char *digits = name + PREFIX_BYTES + 2 * i;
        replaces[i] = (uint8_t)strtoul((const char[]){digits[0], digits[1], '\0'}, NULL, 16);
    }
    const struct staged_backup parsed = staged_backup_for(replaces);
    if (strcmp(name, parsed.name) != 0)
        return false;
    *staged = parsed;
    return true;
}

bool staged_backup_find(const char *directory, struct staged_backup *staged)
{
    bool found = false;
    DIR *list = opendir(directory);
    if (list == NULL)
        return false;
    for (const struct dirent *entry; !found && (entry = readdir(list)) != NULL;)
        found = staged_backup_parse(entry->d_name, staged);
    closedir(list);
    return found;
}

/* state_leave_ensemble changes neither the time of the last entry nor the counter in its zxid. */
static uint64_t mark_of(const struct state *backup)
{
    uint8_t stamp[sizeof(uint64_t)];
    le_put(stamp, (uint64_t)state_stamp_ns(backup), sizeof stamp);
    return hash_bytes(stamp, sizeof stamp, (uint32_t)state_zxid(backup));
}

void restored_mark(uint8_t cluster[CLUSTER_ID_BYTES], const struct state *backup)
{
    le_put(cluster + MARK_AT, mark_of(backup), MARK_BYTES);
}

bool restored_from(const uint8_t cluster[CLUSTER_ID_BYTES], const struct state *backup)
{
    return le_get(cluster + MARK_AT, MARK_BYTES) == mark_of(backup);
}
