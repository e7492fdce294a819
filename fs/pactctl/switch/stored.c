#include "fs/pactctl/switch/stored.h"

#include "proto/base/memory.h"
#include "replica/backup/store_snapshot.h"
#include "replica/backup/stored_state.h"
#include "replica/state/zk_origin.h"

enum { LIVE_READS = 5 }; /* A store can look damaged while its replica writes. */

/* --- reading --- */

static int read_disk(const struct disk *disk, struct stored *stored, char *text, size_t text_len)
{
    struct store *store;
    int code = store_open(disk, NULL, &store, text, text_len);
    if (code != ERR_OK)
        return code;
    state_free(stored->state);
    *stored = (struct stored){NULL, store_epochs(store), store_start_notes(store), store_member_ids(store)};
    code = stored_state_read(store, 0, &stored->state, text, text_len);
    store_close(store);
    return code;
}

static int read_beside_replica(const char *path, struct stored *stored, char *text, size_t text_len)
{
    struct disk disk;
    const int error = -disk_posix_inspect(path, &disk);
    if (error != 0)
        return error_say(ERR_IO, text, text_len, "%s", strerror(error));
    int code = ERR_CORRUPT;
    for (int i = 0; i < LIVE_READS && code != ERR_OK; i++)
        code = read_disk(&disk, stored, text, text_len);
    disk_posix_close(&disk);
    return code;
}

int stored_read(struct switch_run *run, struct stored *stored)
{
    char text[LIMIT_TEXT_BYTES];
    *stored = (struct stored){.state = state_new()};
    if (!store_is_in(run->data_path)) /* A store that cannot be read must not pass for an empty one. */
        return errno == ENOENT ? EXIT_DONE : fail("%s: %s", run->data_path, strerror(errno));
    local_dir_act_as_owner(&run->data);
    const int code = run->disk.self != NULL ? read_disk(&run->disk, stored, text, sizeof text)
                                            : read_beside_replica(run->data_path, stored, text, sizeof text);
    local_dir_act_as_caller();
    return code == ERR_OK ? EXIT_DONE : fail("%s: %s", run->data_path, text);
}

bool stored_is_unused(const struct stored *stored)
{
    return state_is_pending(stored->state) && !stored->notes.roll_called && stored->epochs.current == 0;
}

/* --- writing --- */

static int write_disk(const struct disk *disk, const char *path, struct snapshot_cursor *cursor, uint32_t epoch)
{
    char text[LIMIT_TEXT_BYTES];
    struct store *store;
    if (store_open(disk, NULL, &store, text, sizeof text) != ERR_OK)
        return fail("%s: %s", path, text);
    int code = EXIT_DONE;
    if (store_set_epochs(store, (struct epochs){.accepted = epoch}) != ERR_OK ||
        store_write_snapshot(store, cursor) != ERR_OK)
        code =
            fail("%s: %s", path, *store_writer_error(store) != '\0' ? store_writer_error(store) : store_error(store));
    store_close(store);
    return code;
}

int stored_write(const struct local_dir *dir, struct snapshot_cursor *cursor, uint32_t epoch)
{
    struct disk disk;
    local_dir_act_as_owner(dir);
    char *opened =
        mem_format("/proc/self/fd/%d", dir->fd); /* The owner could replace the directory's name by a link. */
    const int error = -disk_posix_open(opened, &disk);
    free(opened);
    const int code =
        error == 0 ? write_disk(&disk, dir->path, cursor, epoch) : fail("%s: %s", dir->path, strerror(error));
    if (error == 0)
        disk_posix_close(&disk);
    local_dir_act_as_caller();
    return code;
}
