#include "replica/backup/superseded.h"

#include "replica/store/store.h"

bool is_marked_superseded(const char *directory)
{
    char text[LIMIT_TEXT_BYTES];
    struct disk disk;
    struct store *store;
    bool is_superseded = false;
    if (disk_posix_inspect(directory, &disk) != 0)
        return false;
    if (store_open(&disk, &(struct store_options){0}, &store, text, sizeof text) == ERR_OK) {
        is_superseded = store_start_notes(store).superseded;
        store_close(store);
    }
    disk_posix_close(&disk);
    return is_superseded;
}
