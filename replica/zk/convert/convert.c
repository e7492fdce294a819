#include "replica/zk/convert/convert.h"

#include <string.h>

#include "proto/base/number.h"
#include "replica/state/base/path.h"

enum { NS_PER_MS = 1000000 };

/* --- paths --- */

/* Mounts reserve ".pact" in every directory. A reserved name is allowed if a sequence number will be appended. */
static bool is_name(struct bytes name, bool number_follows)
{
    const bool has_meaning = name.len == 0 || bytes_are(name, ".") || bytes_are(name, "..") || bytes_are(name, ".pact");
    return name.len <= LIMIT_LONG_NAME_BYTES - (number_follows ? SEQUENCE_DIGITS : 0) &&
           (number_follows || !has_meaning) && convert_is_text(name);
}

bool convert_path_fits(struct bytes path)
{
    size_t len = path.len;
    if (len > LIMIT_CLIENT_PATH_BYTES)
        return false;
    for (struct bytes name; len > LIMIT_PATH_BYTES && path_next(&path, &name);)
        len -= name.len - (size_t)number_min(name.len, LIMIT_NAME_BYTES);
    return len <= LIMIT_PATH_BYTES;
}

bool convert_path_is_valid(struct jute_bytes path, bool sequential)
{
    const char *at = path.at;
    if (path.len < 1 || *at != '/' || !convert_path_fits(convert_jute(path)))
        return false;
    const char *end = at + path.len;
    if (path.len == 1)
        return true;
    while (at < end) {
        const char *name = at + 1, *next = name < end ? memchr(name, '/', (size_t)(end - name)) : NULL;
        at = next ? next : end;
        if (!is_name((struct bytes){name, (size_t)(at - name)}, sequential && !next))
            return false;
    }
    return true;
}

const struct node *convert_find(const struct state *state, struct jute_bytes path)
{
    char room[LIMIT_PATH_BYTES];
    struct node_stat stat;
    int code;
    if (!convert_path_is_valid(path, false))
        return NULL;
    const struct node *node = state_find(state, convert_path(state, path, room), &code);
    if (!node)
        return NULL;
    node_stat(node, &stat);
    return stat.unborn_of ? NULL : node;
}

/* --- numbers --- */

bool convert_is_sequential(int32_t flags)
{
    return flags == ZK_PERSISTENT_SEQUENTIAL || flags == ZK_EPHEMERAL_SEQUENTIAL ||
           flags == ZK_PERSISTENT_SEQUENTIAL_TTL;
}

int64_t convert_version(int32_t version)
{
    return version == -1 ? NO_VERSION_CHECK : (int64_t)(uint32_t)version;
}

enum zk_error convert_error(int code)
{
    switch (code) {
    case ERR_OK:
        return ZK_OK;
    case ERR_EXISTS:
        return ZK_NODEEXISTS;
    case ERR_NO_NODE:
        return ZK_NONODE;
    case ERR_NOT_EMPTY:
        return ZK_NOTEMPTY;
    case ERR_BAD_VERSION:
        return ZK_BADVERSION;
    case ERR_EPHEMERAL_PARENT:
    case ERR_NOT_DIR: /* a mount's file or symlink never has children */
        return ZK_NOCHILDRENFOREPHEMERALS;
    case ERR_ACCESS:
        return ZK_NOAUTH;
    case ERR_QUOTA:
    case ERR_TREE_FULL:
        return ZK_QUOTAEXCEEDED;
    case ERR_ROLLED_BACK:
        return ZK_RUNTIMEINCONSISTENCY;
    default:
        return ZK_BADARGUMENTS;
    }
}

/* The path is written backwards from the end of `room`. */
bool convert_path_of(const struct state *state, const struct node *node, char room[LIMIT_CLIENT_PATH_BYTES],
                     struct bytes *path)
{
    size_t left = LIMIT_CLIENT_PATH_BYTES;
    for (const struct node *parent; (parent = node_parent(state, node)); node = parent) {
        char escaped[SHOWN_NAME_BYTES];
        const struct bytes shown = convert_node_name(node, escaped);
        if (shown.len + 1 > left)
            return false;
        left -= shown.len + 1;
        room[left] = '/';
        memcpy(room + left + 1, shown.at, shown.len);
    }
    *path = (struct bytes){room + left, LIMIT_CLIENT_PATH_BYTES - left};
    return convert_path_fits(*path);
}

/* cversion counts creations and deletions in both systems. Clients skip a listing while cversion is unchanged, so an
 * uncommitted file counts only once it is listed. The root has one more child, which is /zookeeper. */
void convert_stat(const struct node_stat *from, struct zk_stat *to)
{
    *to = (struct zk_stat){
        .czxid = (int64_t)from->czxid,
        .mzxid = (int64_t)from->mzxid,
        .ctime_ms = from->btime_ns / NS_PER_MS,
        .mtime_ms = from->data_mtime_ns / NS_PER_MS,
        .version = (int32_t)from->version,
        .cversion = (int32_t)(from->cversion - from->unborn_children),
        .aversion = (int32_t)from->aversion,
        .owner = (int64_t)from->ephemeral_owner,
        .data_bytes = (int32_t)from->size,
        .children = (int32_t)(from->children - from->unborn_children) + (from->id == ROOT_ID),
        .pzxid = (int64_t)from->pzxid,
    };
}

struct jute_bytes convert_bytes(struct bytes bytes)
{
    return (struct jute_bytes){bytes.at, (int32_t)bytes.len};
}

struct bytes convert_jute(struct jute_bytes bytes)
{
    return (struct bytes){bytes.at, bytes.len > 0 ? (size_t)bytes.len : 0};
}
