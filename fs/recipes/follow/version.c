#include "fs/recipes/follow/version.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/base/number.h"

struct version version_of(const struct scan *scan)
{
    struct version version;
    uint64_t zxid = 0, hash = 0;
    for (const struct scan_entry *entry = scan->entries; entry != NULL; entry = entry->hh.next) {
        zxid = number_max(zxid, entry->state.zxid);
        /* A sum, because the order of the names depends on the locale. Local files differ between the hosts. */
        const uint64_t mixed = entry->state.status.st_ino * UINT64_C(0x9e3779b97f4a7c15) ^ entry->state.zxid;
        hash += entry->state.zxid != 0 ? mixed * mixed : 0;
    }
    snprintf(version.text, sizeof version.text, "0x%" PRIx64 "-%04" PRIx64, zxid, hash >> 48);
    return version;
}

bool version_equals(struct version a, struct version b)
{
    return strcmp(a.text, b.text) == 0;
}
