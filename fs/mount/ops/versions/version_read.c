#include "fs/mount/ops/versions/version_read.h"

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/control/control.h"
#include "fs/mount/files/content.h"
#include "fs/mount/ops/common/access.h"
#include "fs/mount/ops/common/subscribe.h"
#include "fs/mount/versions/versions.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"

enum { FETCHES = 8 }; /* Another file may have the name by the time that the content arrives. */

/* A request that waits for a version's content. */
struct reading {
    fuse_req_t req;
    fuse_ino_t ino;
    uint64_t id; /* The znode, or the inode of the file in .pact. */
    size_t size;
    off_t offset;
    unsigned fetches;
    void (*answer)(const struct reading *reading, int code); /* `code` says whether the content has come. */
};

static struct call *reading_call(const struct reading *reading, void (*finish)(struct call *, const struct result *))
{
    struct call *call = call_new(reading->req, finish);
    call->copy = mem_copy(reading, sizeof *reading);
    return call;
}

/* --- the files in .pact --- */

static void answer_with_text(const struct reading *reading, int code, struct data *text)
{
    if (code == ERR_OK)
        versions_set_text(mount_of(reading->req)->versions, reading->ino, text);
    data_unref(text);
    reading->answer(reading, code);
}

static void take_text(const struct reading *reading)
{
    struct data *text = NULL;
    const int code = control_text(mount_of(reading->req), reading->id, &text);
    answer_with_text(reading, code, text);
}

static void take_summed_text(struct call *call, const struct result *result)
{
    if (sums_will_do(call->mount, result))
        take_text(call->copy);
    else
        reply_code(call->req, result->code);
}

static void take_asked_text(void *arg, const struct message_status *status)
{
    struct call *call = arg;
    const struct reading *reading = call->copy;
    answer_with_text(reading, ERR_OK, control_asked(call->mount, control_kind(reading->id), status));
    call_free(call);
}

static void fetch_text(const struct reading *reading)
{
    struct mount *mount = mount_of(reading->req);
    const enum control kind = control_kind(reading->id);
    if (control_asks(kind))
        client_ask(mount->client, take_asked_text, reading_call(reading, NULL));
    else if (kind == CONTROL_STAT && view_lacks(mount, control_id(reading->id), NEED_SUMS))
        subscribe_submit(reading_call(reading, take_summed_text), control_id(reading->id), NEED_SUMS);
    else
        take_text(reading);
}

/* --- znodes --- */

static void fetch_content(struct reading *reading);

static void take_fetched(struct call *call, const struct result *result)
{
    struct reading *reading = call->copy;
    if (result->code == ERR_OK)
        fetch_content(reading);
    else
        reading->answer(reading, result->code);
}

static void fetch_content(struct reading *reading)
{
    struct mount *mount = mount_of(reading->req);
    uint64_t wanted;
    const int code = versions_fill(mount->versions, reading->ino, reading->fetches > 0, &wanted);
    if (code != ERR_BUSY || reading->fetches++ == FETCHES) {
        reading->answer(reading, code == ERR_BUSY ? ERR_NO_NODE : code);
        return;
    }
    content_pin(mount, wanted); /* This counts as an open, so the view drops other content first. */
    call_subscribe(reading_call(reading, take_fetched), SUBSCRIBE_CONTENT, wanted);
    content_unpin(mount, wanted);
}

/* --- the requests --- */

/* The attributes are known even if no replica answers. A later read tries again to fetch the content. */
static void answer_with_attr(const struct reading *reading, int code)
{
    struct mount *mount = mount_of(reading->req);
    struct version version;
    struct stat attr;
    if (code != ERR_NO_NODE)
        versions_fix(mount->versions, reading->ino);
    if (code == ERR_NO_NODE || !versions_get(mount->versions, reading->ino, &version)) {
        reply_inode_code(reading->req, ERR_NO_NODE);
        return;
    }
    inode_attr(mount, &version.stat, &attr);
    send_reply_attr(reading->req, &attr, VERSIONS_KEEP_S);
}

void version_getattr(fuse_req_t req, fuse_ino_t ino)
{
    struct version version = {0};
    const bool found = versions_get(mount_of(req)->versions, ino, &version);
    struct reading reading = {.req = req, .ino = ino, .id = version.stat.id, .answer = answer_with_attr};
    if (!found || version.is_fixed)
        answer_with_attr(&reading, ERR_OK);
    else if (control_is(reading.id))
        fetch_text(&reading);
    else
        fetch_content(&reading);
}

/* Returns the requested bytes with a NUL behind them, which the caller frees. Replies with an error and returns NULL if
 * there is no content. */
static char *copy_bytes(const struct reading *reading, int code, size_t *len)
{
    struct data *data;
    if (code != ERR_OK || !versions_data(mount_of(reading->req)->versions, reading->ino, &data)) {
        reply_inode_code(reading->req, code != ERR_OK ? code : ERR_NO_NODE);
        return NULL;
    }
    const size_t room = (size_t)number_min(reading->size, data_size(data));
    char *bytes = mem_alloc(room + 1);
    *len = data_read(data, (uint64_t)reading->offset, bytes, room);
    bytes[*len] = 0;
    data_unref(data);
    return bytes;
}

static void answer_with_bytes(const struct reading *reading, int code)
{
    size_t len;
    char *bytes = copy_bytes(reading, code, &len);
    if (bytes)
        send_reply_buf(reading->req, bytes, len);
    free(bytes);
}

static void answer_with_target(const struct reading *reading, int code)
{
    size_t len;
    char *target = copy_bytes(reading, code, &len);
    if (target)
        send_reply_readlink(reading->req, target);
    free(target);
}

/* A user's own mount has no default_permissions, and there is no OPEN, so the mode is checked here. */
static int check_readable(fuse_req_t req, const struct node_stat *stat)
{
    if (stat->withheld)
        return ERR_ACCESS;
    return mount_of(req)->kernel_permissions || stat->kind == KIND_SYMLINK ? ERR_OK : access_allowed(req, stat, R_OK);
}

/* The kernel reads with the size that it was given, so the version must not change from here on. */
static void begin_reading(struct reading *reading)
{
    struct versions *versions = mount_of(reading->req)->versions;
    struct version version = {0};
    const int code =
        versions_get(versions, reading->ino, &version) ? check_readable(reading->req, &version.stat) : ERR_NO_NODE;
    reading->id = version.stat.id;
    if (code != ERR_OK || (control_is(reading->id) && version.is_fixed)) {
        reading->answer(reading, code);
    } else if (control_is(reading->id)) {
        fetch_text(reading);
    } else {
        versions_fix(versions, reading->ino);
        fetch_content(reading);
    }
}

void version_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset)
{
    begin_reading(
        &(struct reading){.req = req, .ino = ino, .size = size, .offset = offset, .answer = answer_with_bytes});
}

void version_readlink(fuse_req_t req, fuse_ino_t ino)
{
    begin_reading(&(struct reading){.req = req, .ino = ino, .size = LIMIT_PATH_BYTES, .answer = answer_with_target});
}
