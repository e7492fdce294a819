/* Adds an item by one transaction. A long item, or one whose name has a token, is written first and then renamed. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "fs/recipes/base/name_set.h"
#include "fs/recipes/base/place.h"
#include "fs/recipes/queue.h"
#include "fs/recipes/recipes.h"
#include "proto/base/memory.h"

#define DRAFT_PREFIX  "put-"
#define WRITER_SUFFIX ".writer"

static bool is_item_draft(const char *name)
{
    return bytes_begin_with(bytes_of_text(name), DRAFT_PREFIX);
}

/* A draft without its writer's place was left by a killed process. */
static void remove_abandoned_drafts(const char *top)
{
    struct name_set names = {0};
    name_set_list(&names, top, is_item_draft);
    for (size_t i = 0; i < names.count; i++) {
        const struct pathname draft = pathname_join(top, name_set_at(&names, i));
        if (lookup_error(pathname_format("%s" WRITER_SUFFIX, draft.text).text) == ENOENT)
            unlink(draft.text);
    }
    name_set_clear(&names);
}

/* The caller frees the result. */
static char *escape_each_byte(struct bytes bytes)
{
    char *text = mem_new(bytes.len * strlen("\\xff") + 1), *to = text;
    for (size_t i = 0; i < bytes.len; i++)
        to += sprintf(to, "\\x%02x", ((const uint8_t *)bytes.at)[i]);
    return text;
}

static int put_by_transaction(const struct queue_paths *queue, const char *prefix, struct bytes item)
{
    char result[PATH_MAX] = "";
    const int fd = open(pathname_join(queue->items.text, ".pact/txn").text, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return fail_on(queue->items.text, errno);
    char *name = escape_each_byte(bytes_of_text(prefix)), *data = escape_each_byte(item);
    char *line = mem_format("create -s $'/%s' $'%s'\n", name, data);
    int error = write_fully(fd, bytes_of_text(line));
    if (error == 0 && read(fd, result, sizeof result - 1) < 0)
        error = errno;
    close(fd);
    free(name);
    free(data);
    free(line);
    result[strcspn(result, "\n")] = '\0';
    return error != 0 || strstr(result, " done at ") != NULL ? fail_on(queue->items.text, error) : fail("%s", result);
}

static int put_by_rename(const struct queue_paths *queue, const char *prefix, struct bytes item)
{
    const struct pathname name = pathname_format(DRAFT_PREFIX "%s", unique_name().text);
    const struct pathname writer = pathname_format("%s" WRITER_SUFFIX, name.text);
    const struct pathname draft = pathname_join(queue->top, name.text);
    if (mkdir(owned_path(queue->top, writer.text).text, 0777) != 0)
        return fail_on(queue->top, errno);
    int error = store_file(draft.text, O_EXCL, item);
    if (error == 0 && rename(draft.text, pathname_format("%s/%s{seq}", queue->items.text, prefix).text) != 0)
        error = errno;
    if (error != 0)
        unlink(draft.text);
    rmdir(pathname_join(queue->top, writer.text).text);
    return fail_on(queue->items.text, error);
}

int queue_put(const struct queue_paths *queue, const char *prefix)
{
    struct file_data item = {0};
    remove_abandoned_drafts(queue->top);
    int code = fail_on("standard input", file_data_read(&item, STDIN_FILENO, LIMIT_FILE_BYTES));
    if (code == EXIT_DONE && item.len < LIMIT_DATA_BYTES && strchr(prefix, '{') == NULL)
        code = put_by_transaction(queue, prefix, file_data_bytes(&item));
    else if (code == EXIT_DONE)
        code = put_by_rename(queue, prefix, file_data_bytes(&item));
    free(item.at);
    return code;
}
