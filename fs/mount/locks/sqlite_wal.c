#include "fs/mount/locks/sqlite_wal.h"

#include <string.h>

#include "fs/mount/base/log.h"
#include "fs/mount/processes/claim.h"

#define INDEX_SUFFIX "-shm"
enum { INDEX_SUFFIX_BYTES = sizeof INDEX_SUFFIX - 1, USERS_BYTE = 128 };
/* With more databases than this, the log names some of them again. */
enum { LOGGED_DATABASES = 256 };

static bool is_index_name(struct bytes name)
{
    return name.len > INDEX_SUFFIX_BYTES &&
           memcmp((const char *)name.at + name.len - INDEX_SUFFIX_BYTES, INDEX_SUFFIX, INDEX_SUFFIX_BYTES) == 0;
}

/* A user's lock can begin earlier, because it merges with a reader's lock on the byte before. */
static bool find_other_user(const struct state *state, uint64_t id, uint64_t session, struct lock_info *user)
{
    for (struct lock_walk walk = {.id = id}; state_lock_next(state, &walk, user) && !user->waiting;)
        if (user->space == LOCK_POSIX && user->end == USERS_BYTE && user->session != session)
            return true;
    return false;
}

/* The last user removes the index, so a database is known by its claim and not by the id of the index. */
static void log_once(uint64_t claim, const char *database)
{
    static _Atomic uint64_t logged[LOGGED_DATABASES];
    static _Atomic size_t count;
    for (size_t i = 0; i < LOGGED_DATABASES; i++)
        if (atomic_load(&logged[i]) == claim)
            return;
    atomic_store(&logged[atomic_fetch_add(&count, 1) % LOGGED_DATABASES], claim);
    log_line("another host uses the write-ahead log of the SQLite database %s, so programs here wait, and fail after "
             "10 s: close idle connections, or use journal_mode=delete",
             database);
}

bool sqlite_wal_is_used_elsewhere(struct mount *mount, const struct op_lock *op, struct lock_info *user)
{
    char database[LIMIT_NAME_BYTES + 1];
    if (op->space != LOCK_POSIX || op->start != USERS_BYTE || op->end != USERS_BYTE)
        return false;
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_node(state, op->id);
    const struct bytes name = node ? node_name(node) : (struct bytes){0};
    const bool is_used = is_index_name(name) && find_other_user(state, op->id, atomic_load(&mount->own_session), user);
    if (is_used)
        snprintf(database, sizeof database, "%.*s", (int)(name.len - INDEX_SUFFIX_BYTES), (const char *)name.at);
    client_unlock(mount->client);
    if (is_used)
        log_once(claim_of_lock(mount, op->id, LOCK_POSIX), database);
    return is_used;
}
