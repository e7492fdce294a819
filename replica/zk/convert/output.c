#include "replica/zk/convert/output.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"

enum { FIRST_BYTES = 512, KEPT_BYTES = 16 * 1024, DOUBLED_BYTES = 1024 * 1024 };

static void set_capacity(struct output *output, size_t capacity)
{
    output->at = mem_grow(output->at, capacity);
    output->capacity = capacity;
}

/* A large buffer grows in small steps, because its whole capacity counts toward the memory of the port. */
static void make_room(struct output *output, size_t len)
{
    const size_t before = output->capacity, needed = output->len + len;
    const size_t grown = before == 0 ? FIRST_BYTES : before + (before < DOUBLED_BYTES ? before : before / 4);
    if (before == 0 || needed > before)
        set_capacity(output, needed > grown ? needed : grown);
}

void output_reserve(struct output *output, size_t capacity)
{
    if (capacity > output->capacity)
        set_capacity(output, capacity);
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

void output_consume(struct output *output, size_t len)
{
    if (len == 0)
        return;
    output->len -= len;
    memmove(output->at, output->at + len, output->len);
    if (output->len == 0)
        output_clear(output);
    else if (output->capacity > KEPT_BYTES && output->len < output->capacity / 4)
        set_capacity(output, output->len);
}

void output_rest(struct output *output)
{
    if (output->len == 0)
        output_free(output);
}

void output_free(struct output *output)
{
    free(output->at);
    *output = (struct output){0};
}
