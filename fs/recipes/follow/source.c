#include "fs/recipes/follow/source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "fs/recipes/base/mounted.h"
#include "fs/recipes/base/outage.h"
#include "proto/base/limits.h"

/* A read fails after 2 seconds without data, and the polls must notice the silence before that. */
enum { CUT_OFF_MS = 1500 };

static int load_scanned_files(const struct scan *scan)
{
    for (const struct scan_entry *entry = scan->entries; entry != NULL; entry = entry->hh.next) {
        if (!S_ISREG(entry->state.status.st_mode))
            continue;
        struct file_data content = {0};
        const int error = file_data_load(&content, entry->path, LIMIT_FILE_BYTES);
        free(content.at);
        if (is_outage_errno(error))
            return error;
    }
    return 0;
}

int source_begin(struct source *source, const struct scan *scan)
{
    if (source->state == SOURCE_LOADED)
        source->state = SOURCE_CONNECTED;
    source_poll(source);
    if (source->state == SOURCE_CUT_OFF) {
        const int error = load_scanned_files(scan);
        if (error != 0)
            return error;
        source->state = SOURCE_LOADED;
    }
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
    else if (source->state == SOURCE_CUT_OFF)
        error = ETIMEDOUT;
    close(source->fd);
    return error;
}
