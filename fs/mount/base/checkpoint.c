#include "fs/mount/base/checkpoint.h"

#include <assert.h>
#include <errno.h>
#include <unistd.h>
#include <uthash.h>

#include "proto/base/memory.h"

/* The bytes follow in the next record if the content is new and not absent. */
struct carried_data {
    uint64_t number; /* Contents count from 1 in the order of their first puts. 0 stands for NULL. */
    uint64_t size, hash;
    bool is_absent;
};

struct stored_content {
    struct data *data; /* The reference is owned. */
    uint64_t number;
    UT_hash_handle hh; /* A writer's key is `data`, and a reader's is `number`. */
};

enum { STREAM_BUFFER_BYTES = 64 * KIB };

struct checkpoint {
    int fd;
    off_t offset; /* Where the stream goes on. All series share the descriptor, so its own offset is not used. */
    bool writes;
    FILE *file;
    uint64_t bytes;
    int error;
    struct stored_content *contents;
    struct checkpoint *sections[SECTION_END];
    char buffer[STREAM_BUFFER_BYTES];
};

/* Section N begins at N times this offset. The holes in between take no memory, and read as the ends of lists. */
#define SECTION_SPACING ((off_t)1 << 30)
static_assert(LIMIT_CHECKPOINT_BYTES <= SECTION_SPACING, "a series must end before the next section");

/* A section behind the end of the file reads like one in a hole. */
static ssize_t read_series(void *cookie, char *to, size_t len)
{
    struct checkpoint *checkpoint = cookie;
    const ssize_t got = pread(checkpoint->fd, to, len, checkpoint->offset);
    if (got == 0 && checkpoint->offset >= SECTION_SPACING) {
        memset(to, 0, len);
        return (ssize_t)len;
    }
    if (got > 0)
        checkpoint->offset += got;
    return got;
}

static ssize_t write_series(void *cookie, const char *at, size_t len)
{
    struct checkpoint *checkpoint = cookie;
    for (size_t done = 0; done < len;) {
        const ssize_t put = pwrite(checkpoint->fd, at + done, len - done, checkpoint->offset);
        if (put < 0) {
            checkpoint->error = errno;
            return 0;
        }
        done += (size_t)put;
        checkpoint->offset += put;
    }
    return (ssize_t)len;
}

static struct checkpoint *begin_series(int fd, off_t offset, bool writes)
{
    const cookie_io_functions_t functions = {.read = read_series, .write = write_series};
    struct checkpoint *checkpoint = mem_new(sizeof *checkpoint);
    checkpoint->fd = fd;
    checkpoint->offset = offset;
    checkpoint->writes = writes;
    checkpoint->file = mem_check(fopencookie(checkpoint, writes ? "w" : "r", functions));
    setvbuf(checkpoint->file, checkpoint->buffer, _IOFBF, sizeof checkpoint->buffer);
    return checkpoint;
}

struct checkpoint *checkpoint_create(int fd)
{
    return ftruncate(fd, 0) ? NULL : begin_series(fd, 0, true);
}

struct checkpoint *checkpoint_open(int fd)
{
    return begin_series(fd, 0, false);
}

struct checkpoint *checkpoint_section(struct checkpoint *checkpoint, enum checkpoint_section section)
{
    assert(section > 0 && section < SECTION_END);
    if (!checkpoint->sections[section])
        checkpoint->sections[section] = begin_series(checkpoint->fd, section * SECTION_SPACING, checkpoint->writes);
    return checkpoint->sections[section];
}

int checkpoint_flush(struct checkpoint *checkpoint)
{
    if (checkpoint->writes)
        fflush(checkpoint->file);
    for (size_t i = 0; i < SECTION_END && !checkpoint->error; i++)
        if (checkpoint->sections[i])
            checkpoint->error = checkpoint_flush(checkpoint->sections[i]);
    return checkpoint->error;
}

int checkpoint_close(struct checkpoint *checkpoint)
{
    const int error = checkpoint_flush(checkpoint);
    fclose(checkpoint->file);
    for (size_t i = 0; i < SECTION_END; i++)
        if (checkpoint->sections[i])
            checkpoint_close(checkpoint->sections[i]);
    struct stored_content *content = checkpoint->contents;
    HASH_CLEAR(hh, checkpoint->contents);
    for (struct stored_content *next; content; content = next) {
        next = content->hh.next;
        data_unref(content->data);
        free(content);
    }
    free(checkpoint);
    return error;
}

void checkpoint_discard(int fd)
{
    const int failed = ftruncate(fd, 0);
    (void)failed; /* The next checkpoint_create would report that. */
}

/* --- records: a length, and so many bytes --- */

void checkpoint_put(struct checkpoint *checkpoint, const void *at, size_t len)
{
    const uint64_t head = len;
    checkpoint->bytes += sizeof head + len;
    if (checkpoint->error)
        return;
    if (checkpoint->bytes > LIMIT_CHECKPOINT_BYTES)
        checkpoint->error = EFBIG;
    else if (!fwrite(&head, sizeof head, 1, checkpoint->file) || (len && !fwrite(at, len, 1, checkpoint->file)))
        checkpoint->error = errno;
}

static void get_record_bytes(struct checkpoint *checkpoint, void *to, size_t len)
{
    const size_t got = fread(to, 1, len, checkpoint->file);
    assert(got == len);
}

static size_t read_length(struct checkpoint *checkpoint)
{
    uint64_t len;
    get_record_bytes(checkpoint, &len, sizeof len);
    assert(len <= LIMIT_CHECKPOINT_BYTES);
    return (size_t)len;
}

void checkpoint_end_list(struct checkpoint *checkpoint)
{
    checkpoint_put(checkpoint, NULL, 0);
}

bool checkpoint_next(struct checkpoint *checkpoint, void *to, size_t len)
{
    const size_t found = read_length(checkpoint);
    assert(found == len || !found);
    get_record_bytes(checkpoint, to, found);
    return found == len;
}

void checkpoint_get(struct checkpoint *checkpoint, void *to, size_t len)
{
    const bool is_there = checkpoint_next(checkpoint, to, len);
    assert(is_there);
}

void *checkpoint_get_copy(struct checkpoint *checkpoint, size_t *len)
{
    const size_t found = read_length(checkpoint);
    char *copy = mem_alloc(found + 1);
    get_record_bytes(checkpoint, copy, found);
    copy[found] = '\0';
    if (len)
        *len = found;
    return copy;
}

/* --- contents and attributes --- */

void checkpoint_put_content(struct checkpoint *checkpoint, const struct data *data)
{
    if (checkpoint->error)
        return;
    void *bytes = mem_alloc(data_size(data) + 1);
    checkpoint_put(checkpoint, bytes, data_read(data, 0, bytes, data_size(data)));
    free(bytes);
}

struct data *checkpoint_get_content(struct checkpoint *checkpoint)
{
    size_t len;
    void *bytes = checkpoint_get_copy(checkpoint, &len);
    struct data *data = data_new(bytes, len);
    free(bytes);
    return data;
}

void checkpoint_put_data(struct checkpoint *checkpoint, struct data *data)
{
    struct stored_content *content;
    HASH_FIND_PTR(checkpoint->contents, &data, content);
    const bool is_new = data && !content;
    if (is_new) {
        content = mem_new(sizeof *content);
        content->data = data_ref(data);
        content->number = HASH_COUNT(checkpoint->contents) + 1;
        HASH_ADD_PTR(checkpoint->contents, data, content);
    }
    const struct carried_data record = {content ? content->number : 0, data_size(data), data_hash(data),
                                        data_is_absent(data)};
    checkpoint_put(checkpoint, &record, sizeof record);
    if (is_new && !record.is_absent)
        checkpoint_put_content(checkpoint, data);
}

struct data *checkpoint_get_data(struct checkpoint *checkpoint)
{
    struct carried_data record;
    struct stored_content *content;
    checkpoint_get(checkpoint, &record, sizeof record);
    if (!record.number)
        return NULL;
    HASH_FIND(hh, checkpoint->contents, &record.number, sizeof record.number, content);
    if (!content) {
        content = mem_new(sizeof *content);
        content->data =
            record.is_absent ? data_absent((size_t)record.size, record.hash) : checkpoint_get_content(checkpoint);
        content->number = record.number;
        HASH_ADD(hh, checkpoint->contents, number, sizeof content->number, content);
    }
    return content->data;
}

void checkpoint_put_xattrs(struct checkpoint *checkpoint, const struct xattrs *xattrs)
{
    checkpoint_put(checkpoint, xattrs->packed.at, xattrs->packed.len);
    checkpoint_put(checkpoint, xattrs->acl.at, xattrs->acl.len);
}

struct xattrs checkpoint_get_xattrs(struct checkpoint *checkpoint)
{
    size_t packed_len, acl_len;
    void *packed = checkpoint_get_copy(checkpoint, &packed_len);
    void *acl = checkpoint_get_copy(checkpoint, &acl_len);
    const struct xattrs xattrs = xattrs_copy((struct bytes){packed, packed_len}, (struct bytes){acl, acl_len});
    free(packed);
    free(acl);
    return xattrs;
}
