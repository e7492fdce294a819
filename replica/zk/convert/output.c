#include "replica/zk/convert/output.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"

enum { FIRST_BYTES = 512, KEPT_BYTES = 16 * 1024 };

static void make_room(struct output *output, size_t len)
{
    size_t capacity = output->capacity ? output->capacity : FIRST_BYTES;
    while (capacity - output->len < len)
        capacity *= 2;
    if (capacity == output->capacity)
        return;
    output->at = mem_grow(output->at, capacity);
    output->capacity = capacity;
}

struct jute_writer output_begin(const struct output *output)
{
    return (struct jute_writer){.at = output->at ? output->at + output->len : NULL,
                                .size = output->capacity - output->len};
}

bool output_end(struct output *output, const struct jute_writer *writer)
{
    if (writer->len > writer->size) {
        make_room(output, writer->len);
        return false;
    }
    output->len += writer->len;
    return true;
}

void output_add(struct output *output, const void *at, size_t len)
{
    make_room(output, len);
    memcpy(output->at + output->len, at, len);
    output->len += len;
}

void output_clear(struct output *output)
{
    if (output->capacity > KEPT_BYTES)
        output_free(output);
    output->len = 0;
}

void output_free(struct output *output)
{
    free(output->at);
    *output = (struct output){0};
}
