#include "fs/recipes/follow/source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "fs/client/text/timeout_mark.h"
#include "fs/recipes/base/mounted.h"
#include "fs/recipes/base/outage.h"
#include "proto/base/limits.h"

/* A read fails after 2 seconds without data, and the polls must notice the silence before that. */
enum { CUT_OFF_MS = 1500 };

/* The mark says nothing of another mount, to which a symlink may lead. */
static int load_scanned_files(struct source *source, const struct scan *scan)
{
    enum source_state state = SOURCE_LOADED;
    for (const struct scan_entry *entry = scan->entries; entry != NULL; entry = entry->hh.next) {
        const bool is_on_mount = entry->state.status.st_dev == scan->entries->state.status.st_dev;
        if (!S_ISREG(entry->state.status.st_mode) || (is_on_mount && state == SOURCE_PARTIAL))
            continue;
        struct file_data content = {0};
        const int error = file_data_load(&content, entry->path, LIMIT_FILE_BYTES);
        free(content.at);
        if (!is_outage_errno(error))
            continue;
        if (!is_on_mount || mounted_number(source->directory, TIMEOUT_MARK_XATTR, &source->timeout_mark) != 0)
            return error;
        state = SOURCE_PARTIAL;
    }
    source->state = state;
    return 0;
}

static bool may_have_timed_out(const struct source *source)
{
    uint64_t mark;
    if (source->state != SOURCE_PARTIAL)
        return source->state == SOURCE_CUT_OFF;
    return mounted_number(source->directory, TIMEOUT_MARK_XATTR, &mark) != 0 || mark != source->timeout_mark;
}

int source_begin(struct source *source, const struct scan *scan)
{
    if (source->state != SOURCE_CUT_OFF)
        source->state = SOURCE_CONNECTED;
    source_poll(source);
    const int error = source->state == SOURCE_CUT_OFF ? load_scanned_files(source, scan) : 0;
    if (error != 0)
        return error;
    source->fd = open(source->directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return source->fd >= 0 ? 0 : errno;
}

void source_poll(struct source *source)
{
    if (source->state == SOURCE_CONNECTED && outage_silence_ms(source->directory) >= CUT_OFF_MS)
        source->state = SOURCE_CUT_OFF;
}

int source_end(struct source *source)
{
    struct stat opened, named;
    int error = 0;
    source_poll(source);
    if (fstat(source->fd, &opened) != 0 || stat(source->directory, &named) != 0)
        error = errno;
    else if (!is_same_inode(&opened, &named))
        error = ESTALE;
    else if (may_have_timed_out(source))
        error = ETIMEDOUT;
    close(source->fd);
    return error;
}
