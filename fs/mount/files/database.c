#include "fs/mount/files/database.h"

#include "replica/state/base/hash.h"

static bool has_suffix(struct bytes name, const char *suffix)
{
    const size_t len = strlen(suffix);
    return name.len > len && bytes_are((struct bytes){(const char *)name.at + name.len - len, len}, suffix);
}

/* Returns the number of bytes of the suffix that marks a file as a part of another one, or 0. */
static size_t suffix_length(struct bytes name)
{
    static const char *const suffixes[] = {"-journal", "-wal", SQLITE_INDEX_SUFFIX, "-lock", "-lck"};
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++)
        if (has_suffix(name, suffixes[i]))
            return strlen(suffixes[i]);
    return 0;
}

/* All suffixes go, because the main file's own name may end with one, as build-lock does beside build-lock-wal. */
uint64_t database_hash(struct bytes name)
{
    while (suffix_length(name))
        name.len -= suffix_length(name);
    if (bytes_are(name, "lock.mdb"))
        name = bytes_of_text("data.mdb");
    else if (bytes_are(name, "mdbx.lck"))
        name = bytes_of_text("mdbx.dat");
    return hash_bytes(name.at, name.len, 0);
}

bool database_is_sqlite_index(struct bytes name)
{
    return has_suffix(name, SQLITE_INDEX_SUFFIX);
}

bool database_is_lmdb_lock_table(struct bytes name)
{
    return bytes_are(name, "lock.mdb") || has_suffix(name, "-lock");
}

bool database_is_berkeley_region(struct bytes name)
{
    return bytes_are(name, "__db.001");
}
