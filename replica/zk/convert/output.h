/* output.h - a growing buffer for the bytes of a client's connection. */
#ifndef PACT_ZK_OUTPUT_H
#define PACT_ZK_OUTPUT_H

#include "proto/jute/jute.h"

/* Zero-initialise it. */
struct output {
    uint8_t *at;
    size_t len, capacity; /* bytes */
};

/*
 * A record's length is known only after it is written. The record is therefore written into the free space, and written
 * again if the buffer had to grow:
 *
 *     struct jute_writer writer;
 *     do {
 *         writer = output_begin(output);
 *         jute_write_…(&writer, …);
 *     } while (!output_end(output, &writer));
 */
struct jute_writer output_begin(const struct output *output);
bool output_end(struct output *output, const struct jute_writer *writer);

void output_add(struct output *output, const void *at, size_t len);
/* Empties the buffer. A large buffer is freed, so that an idle client uses little memory. */
void output_clear(struct output *output);
/* Makes the capacity at least so many bytes. */
void output_reserve(struct output *output, size_t capacity);
/* Removes the first `len` bytes. A buffer that is then mostly unused shrinks. */
void output_consume(struct output *output, size_t len);
/* Frees the buffer if it is empty. */
void output_rest(struct output *output);
void output_free(struct output *output);

#endif
