#include "replica/state/apply/long_name.h"

#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/internal.h"

struct bytes node_long_name(const struct node *node)
{
    struct bytes value;
    return node_xattr(node, bytes_of_text(LONG_NAME_XATTR), &value) ? value : (struct bytes){"", 0};
}

void long_name_store(struct node *node, struct bytes name, struct bytes number)
{
    struct blob *edited;
    if (name.len == 0)
        return;
    char *whole = mem_alloc(name.len + number.len);
    memcpy(whole, name.at, name.len);
    memcpy(whole + name.len, number.at, number.len);
    const struct bytes value = {whole, name.len + number.len};
    if (xattr_edit(node_xattrs(node), bytes_of_text(LONG_NAME_XATTR), &value, &edited) == ERR_OK) {
        struct more_attr *more = &node_need_more(node)->attr;
        blob_unref(more->xattrs);
        more->xattrs = edited;
    }
    free(whole);
}
