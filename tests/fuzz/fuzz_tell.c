/* Any bytes as an answer to a query: no crash, and nothing is read beyond their end. The first byte says how many of
 * them are taken for attributes alone. */
#include "replica/view/query_result.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static volatile uint8_t seen; /* so that all that was told is read */

static void read_all(struct bytes bytes)
{
    const uint8_t *at = bytes.at;
    for (size_t i = 0; i < bytes.len; i++)
        seen ^= at[i];
}

static void read_attributes(struct bytes xattrs)
{
    struct bytes name, value;
    while (told_xattr(&xattrs, &name, &value)) {
        read_all(name);
        read_all(value);
    }
}

static void read_told(const struct told *told)
{
    if (told->kind == TOLD_LOCKED) {
        read_all((struct bytes){told->locked.path.at, strlen(told->locked.path.at)});
    } else if (told->kind == TOLD_NODE) {
        read_all((struct bytes){told->node.name.at, strlen(told->node.name.at)});
        read_all(told->node.policy);
        read_all(told->node.acl);
        read_all(told->node.data);
        read_attributes(told->node.xattrs);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    struct bytes left = {data + 1, size - 1};
    size_t attributes = data[0] < left.len ? data[0] : left.len;
    read_attributes((struct bytes){left.at, attributes});
    for (struct told told; told_next(&left, &told);)
        read_told(&told);
    return 0;
}
