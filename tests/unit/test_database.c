/* Tests which names of files belong to one database. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "fs/mount/files/database.h"

enum { NAMES = 4 };

static void each_row_is_one_database(void **unused)
{
    (void)unused;
    static const char *const rows[][NAMES] = {
        {"app.db", "app.db-wal", "app.db-shm", "app.db-journal"},
        {"build-lock", "build-lock-wal", "build-lock-shm", "build-lock-journal"},
        {"cache", "cache-lock", "cache-lck", "cache"},
        {"data.mdb", "lock.mdb", "data.mdb", "lock.mdb"},
        {"mdbx.dat", "mdbx.lck", "mdbx.dat", "mdbx.lck"},
        {"app.db-export", "app.db-export", "app.db-export", "app.db-export"},
        {"app.db.csv", "app.db.csv", "app.db.csv", "app.db.csv"},
        {"-wal", "-wal-shm", "-wal", "-wal"},
        {"-shm", "-shm", "-shm", "-shm"},
    };
    const size_t count = sizeof rows / sizeof *rows * NAMES;
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < count; k++) {
            const char *one = rows[i / NAMES][i % NAMES], *other = rows[k / NAMES][k % NAMES];
            const bool is_same = database_hash(bytes_of_text(one)) == database_hash(bytes_of_text(other));
            if (is_same != (i / NAMES == k / NAMES))
                fail_msg("%s and %s are %s", one, other, is_same ? "one database" : "two databases");
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_row_is_one_database)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
