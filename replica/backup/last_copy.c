#include "replica/backup/last_copy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/memory.h"
#include "proto/os/draft_file.h"
#include "replica/backup/backup.h"

#define BEFORE_ID   "member "
#define BEFORE_PATH " keeps writes that its leader lacked in the backup "

/* --- the file --- */

char *last_copy_path(const char *directory, uint64_t zxid)
{
    return mem_format("%s/" LAST_COPY_PREFIX "%" PRIx64, directory, zxid);
}

/* Returns 0 for any other name, such as that of a draft. */
static uint64_t parse_name(const char *name)
{
    if (!bytes_begin_with(bytes_of_text(name), LAST_COPY_PREFIX))
        return 0;
    const char *digits = name + strlen(LAST_COPY_PREFIX);
    return digits[strspn(digits, "0123456789abcdef")] == '\0' ? strtoull(digits, NULL, 16) : 0;
}

char *last_copy_find(const char *directory)
{
    uint64_t highest = 0;
    DIR *list = opendir(directory);
    if (list == NULL)
        return NULL;
    for (const struct dirent *entry; (entry = readdir(list)) != NULL;) {
        const uint64_t zxid = parse_name(entry->d_name);
        highest = zxid > highest ? zxid : highest;
    }
    closedir(list);
    return highest != 0 ? last_copy_path(directory, highest) : NULL;
}

static int fill_draft(const struct draft_file *draft, struct state *state, int64_t taken_ns, uint64_t max_bytes)
{
    const int fd = fcntl(draft->fd, F_DUPFD_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    FILE *to = mem_check(fdopen(fd, "w"));
    int error = backup_write(state, taken_ns, to) == ERR_OK ? 0 : errno;
    if (error == 0 && (uint64_t)ftello(to) > max_bytes)
        error = ENOSPC;
    fclose(to);
    return error;
}

int last_copy_write(const char *path, struct state *state, int64_t taken_ns, uint64_t max_bytes)
{
    struct draft_file draft;
    int error = draft_file_open(&draft, path, 0600);
    if (error != 0)
        return error;
    error = fill_draft(&draft, state, taken_ns, max_bytes);
    if (error == 0)
        error = draft_file_publish(&draft, DRAFT_CREATES);
    draft_file_close(&draft);
    return error;
}

/* --- the notice --- */

void last_copy_print(FILE *to, struct last_copy_notice copy)
{
    fprintf(to, BEFORE_ID "%" PRIu32 BEFORE_PATH "%.*s", copy.id, (int)copy.path.len, (const char *)copy.path.at);
}

static bool parse_line(struct bytes line, struct last_copy_notice *copy)
{
    if (!bytes_begin_with(line, BEFORE_ID))
        return false;
    const char *at = (const char *)line.at + strlen(BEFORE_ID), *end = (const char *)line.at + line.len;
    for (copy->id = 0; at < end && *at >= '0' && *at <= '9' && copy->id <= LIMIT_REPLICA_ID; at++)
        copy->id = copy->id * 10 + (uint32_t)(*at - '0');
    if (!bytes_begin_with((struct bytes){at, (size_t)(end - at)}, BEFORE_PATH))
        return false;
    at += strlen(BEFORE_PATH);
    copy->path = (struct bytes){at, (size_t)(end - at)};
    return true;
}

bool last_copy_next(struct bytes *notice, struct last_copy_notice *copy)
{
    while (notice->len > 0) {
        const char *start = notice->at, *feed = memchr(start, '\n', notice->len);
        const struct bytes line = {start, feed != NULL ? (size_t)(feed - start) : notice->len};
        const size_t taken = line.len + (feed != NULL);
        *notice = (struct bytes){start + taken, notice->len - taken};
        if (parse_line(line, copy))
            return true;
    }
    return false;
}
