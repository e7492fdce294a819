#include "replica/state/base/blob.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/base/hash.h"

static size_t index_offset(size_t len)
{
    return (len + sizeof(uint32_t)) / sizeof(uint32_t) * sizeof(uint32_t);
}

struct blob *blob_new_with_index(struct bytes bytes, size_t index_bytes)
{
    if (bytes.len == 0)
        return NULL;
    struct blob *blob = mem_new(sizeof *blob + index_offset(bytes.len) + index_bytes);
    blob->refs = 1;
    blob->len = (uint32_t)bytes.len;
    blob->hash = hash_bytes(bytes.at, bytes.len, 0);
    memcpy(blob->bytes, bytes.at, bytes.len);
    return blob;
}

struct blob *blob_new(const void *at, size_t len)
{
    return blob_new_with_index((struct bytes){at, len}, 0);
}

void *blob_index(const struct blob *blob)
{
    return (void *)(uintptr_t)(blob->bytes + index_offset(blob->len));
}

struct blob *blob_ref(struct blob *blob)
{
    if (blob != NULL)
        blob->refs++;
    return blob;
}

void blob_unref(struct blob *blob)
{
    if (blob != NULL && --blob->refs == 0)
        free(blob);
}

struct bytes blob_bytes(const struct blob *blob)
{
    if (blob == NULL)
        return (struct bytes){"", 0};
    return (struct bytes){blob->bytes, blob->len};
}
