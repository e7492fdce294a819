/* layer.h - a stream of bytes that is read from a file, or decoded from another such stream. tar_input.c stacks one
 * layer for each compression that it finds. */
#ifndef PACT_LAYER_H
#define PACT_LAYER_H

#include <stdint.h>

#include "proto/base/bytes.h"

enum {
    LAYER_BUFFER_BYTES = 64 * 1024,
    LAYER_PEEK_BYTES = LAYER_BUFFER_BYTES / 2, /* the most that a reader can ask to see at once */
};

#define TAR_ENDLESS "more than 256 MiB of padding follow its end"

struct layer;

enum decoded { DECODED_MORE, DECODED_END, DECODED_DAMAGED };

/* A format of compression. Several streams of one format may follow each other, and each gets a state of its own. */
struct decoder {
    /* Returns whether a stream of this format begins at the layer's position. It takes no bytes. */
    bool (*recognizes)(struct layer *from);
    void *(*open)(void); /* Returns the state of a stream; never NULL. */
    /* Takes bytes of `from`, and writes at most *len bytes, which is at least LAYER_PEEK_BYTES. It sets *len to their
     * number. With DECODED_MORE it has taken or written something, unless `from` has ended. */
    enum decoded (*decode)(void *state, struct layer *from, uint8_t *to, size_t *len);
    void (*close)(void *state);
};

/* These return a new layer, never NULL. The first borrows the descriptor, and the second takes `below` over. */
struct layer *layer_of_file(int fd);
struct layer *layer_above(struct layer *below, const struct decoder *decoder);
void layer_free(struct layer *layer); /* with the layers below it */

/* Returns the next bytes without taking them. They are at least `least` ≤ LAYER_PEEK_BYTES, unless the layer ends or
 * fails before. They are valid until the next call of this function. */
struct bytes layer_peek(struct layer *layer, size_t least);
void layer_skip(struct layer *layer, size_t len); /* Takes bytes that layer_peek has returned. */
/* Takes and copies bytes, and returns their number. Fewer than `len` means the end, or an error. */
size_t layer_read(struct layer *layer, void *to, size_t len);
bool layer_begins_with(struct layer *layer, const char *magic, size_t len);

/* A stack of layers keeps its first error, and decodes nothing after it. layer_error returns NULL if there is none. */
void layer_fail(struct layer *layer, const char *error);
const char *layer_error(struct layer *layer);

#endif
