/* Reads any bytes as the result of a query. Nothing may crash or read past the end. The first byte says how many bytes
 * are also read as bare attributes. */
#include "replica/view/query_result.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static volatile uint8_t seen; /* The compiler must not drop the reads of the result. */

static void read_all(struct bytes bytes)
{
    const uint8_t *at = bytes.at;
    for (size_t i = 0; i < bytes.len; i++)
        seen ^= at[i];
}

static void read_attributes(struct bytes xattrs)
{
    struct bytes name, value;
    while (item_next_xattr(&xattrs, &name, &value)) {
        read_all(name);
        read_all(value);
    }
}

static void read_told(const struct query_item *item)
{
    if (item->kind == ITEM_LOCKED) {
        read_all((struct bytes){item->locked.path.at, strlen(item->locked.path.at)});
    } else if (item->kind == ITEM_NODE) {
        read_all((struct bytes){item->node.name.at, strlen(item->node.name.at)});
        read_all(item->node.policy);
        read_all(item->node.acl);
        read_all(item->node.data);
        read_attributes(item->node.xattrs);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    struct bytes left = {data + 1, size - 1};
    size_t attributes = data[0] < left.len ? data[0] : left.len;
    read_attributes((struct bytes){left.at, attributes});
    for (struct query_item item; query_next_item(&left, &item);)
        read_told(&item);
    return 0;
}
