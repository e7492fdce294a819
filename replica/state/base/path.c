#include <string.h>

#include "proto/base/errors.h"
#include "proto/base/limits.h"
#include "replica/state/base/path.h"

static struct bytes part(struct bytes of, size_t from, size_t len)
{
    return (struct bytes){len == 0 ? "" : (const char *)of.at + from, len};
}

bool path_next(struct bytes *path, struct bytes *component)
{
    if (path->len == 0)
        return false;
    const char *slash = memchr(path->at, '/', path->len);
    size_t len = slash == NULL ? path->len : (size_t)(slash - (const char *)path->at);
    *component = part(*path, 0, len);
    *path = slash == NULL ? (struct bytes){"", 0} : part(*path, len + 1, path->len - len - 1);
    return true;
}

void path_split(struct bytes path, struct bytes *before, struct bytes *last)
{
    const char *slash = path.len == 0 ? NULL : memrchr(path.at, '/', path.len);
    if (slash == NULL) {
        *before = (struct bytes){"", 0};
        *last = part(path, 0, path.len);
        return;
    }
    size_t len = (size_t)(slash - (const char *)path.at);
    *before = part(path, 0, len);
    *last = part(path, len + 1, path.len - len - 1);
}

/* Checks all but the characters of a name. */
static int shape_check(const char *at, size_t len)
{
    if (len == 0 || (len <= 2 && at[0] == '.' && at[len - 1] == '.'))
        return ERR_INVALID;
    return len > LIMIT_NAME_BYTES ? ERR_NAME_TOO_LONG : ERR_OK;
}

int name_check(struct bytes name)
{
    const int code = shape_check(name.at, name.len);
    if (code != ERR_OK)
        return code;
    return memchr(name.at, '/', name.len) != NULL || memchr(name.at, 0, name.len) != NULL ? ERR_INVALID : ERR_OK;
}

/* A path can have thousands of short names, so one loop over its bytes is much faster than name_check for each. */
int path_check(struct bytes path)
{
    const char *at = path.at;
    if (path.len > LIMIT_PATH_BYTES)
        return ERR_NAME_TOO_LONG;
    if (path.len > 0 && at[path.len - 1] == '/')
        return ERR_INVALID;
    for (size_t start = 0, end = 0; start < path.len; start = ++end) {
        bool has_nul = false;
        for (; end < path.len && at[end] != '/'; end++)
            has_nul |= at[end] == '\0';
        const int code = shape_check(at + start, end - start);
        if (code != ERR_OK || has_nul)
            return code != ERR_OK ? code : ERR_INVALID;
    }
    return ERR_OK;
}
