#include "fs/pactctl/tar/layer.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"

enum { ERROR_BYTES = 256 };

struct layer {
    struct layer *below; /* NULL: the layer reads `fd` */
    int fd;
    const struct decoder *decoder;
    void *stream; /* the decoder's state; NULL between two streams */
    bool has_ended;
    char error[ERROR_BYTES]; /* only the lowest layer's is used */
    size_t at, len;          /* the part of the buffer that is not taken yet */
    uint8_t buffer[LAYER_BUFFER_BYTES];
};

struct layer *layer_of_file(int fd)
{
    struct layer *layer = mem_new(sizeof *layer);
    layer->fd = fd;
    return layer;
}

struct layer *layer_above(struct layer *below, const struct decoder *decoder)
{
    struct layer *layer = mem_new(sizeof *layer);
    layer->below = below;
    layer->decoder = decoder;
    return layer;
}

void layer_free(struct layer *layer)
{
    if (layer->stream != NULL)
        layer->decoder->close(layer->stream);
    if (layer->below != NULL)
        layer_free(layer->below);
    free(layer);
}

/* --- errors --- */

static char *error_of(struct layer *layer)
{
    return layer->below != NULL ? error_of(layer->below) : layer->error;
}

void layer_fail(struct layer *layer, const char *error)
{
    if (layer_error(layer) == NULL)
        snprintf(error_of(layer), ERROR_BYTES, "%s", error);
}

const char *layer_error(struct layer *layer)
{
    return *error_of(layer) != '\0' ? error_of(layer) : NULL;
}

/* --- filling the buffer --- */

static void read_more(struct layer *layer)
{
    const ssize_t got = read(layer->fd, layer->buffer + layer->len, sizeof layer->buffer - layer->len);
    if (got < 0 && errno != EINTR)
        layer_fail(layer, strerror(errno));
    layer->has_ended = got == 0;
    layer->len += got > 0 ? (size_t)got : 0;
}

/* xz allows zeros between its streams, and bsdtar pads with zeros what it writes to a pipe. */
static void skip_zeros(struct layer *layer)
{
    for (size_t skipped = 0, len; skipped <= LIMIT_TAR_PADDING_BYTES; skipped += len) {
        const struct bytes next = layer_peek(layer, 1);
        for (len = 0; len < next.len && ((const uint8_t *)next.at)[len] == 0;)
            len++;
        if (len == 0)
            return;
        layer_skip(layer, len);
    }
    layer_fail(layer, TAR_ENDLESS);
}

/* What follows the last stream is ignored, as the programs of these formats do. */
static void decode_more(struct layer *layer)
{
    const struct decoder *decoder = layer->decoder;
    size_t len = sizeof layer->buffer - layer->len;
    assert(len >= LAYER_PEEK_BYTES);
    if (layer->stream == NULL)
        layer->stream = decoder->open();
    const bool has_input = layer_peek(layer->below, 1).len > 0;
    const enum decoded decoded = decoder->decode(layer->stream, layer->below, layer->buffer + layer->len, &len);
    assert(len <= sizeof layer->buffer - layer->len);
    layer->len += len;
    if (decoded == DECODED_DAMAGED)
        layer_fail(layer, "the compressed data is damaged");
    if (decoded == DECODED_MORE && !has_input && len == 0)
        layer_fail(layer, "its end is missing");
    if (decoded != DECODED_END)
        return;
    decoder->close(layer->stream);
    layer->stream = NULL;
    skip_zeros(layer->below);
    layer->has_ended = !decoder->recognizes(layer->below);
}

/* --- reading --- */

struct bytes layer_peek(struct layer *layer, size_t least)
{
    assert(least <= LAYER_PEEK_BYTES);
    if (layer->len < least) {
        memmove(layer->buffer, layer->buffer + layer->at, layer->len);
        layer->at = 0;
    }
    while (layer->len < least && !layer->has_ended && layer_error(layer) == NULL)
        (layer->below != NULL ? decode_more : read_more)(layer);
    return (struct bytes){layer->buffer + layer->at, layer->len};
}

void layer_skip(struct layer *layer, size_t len)
{
    assert(len <= layer->len);
    layer->at += len;
    layer->len -= len;
}

size_t layer_read(struct layer *layer, void *to, size_t len)
{
    size_t done = 0;
    for (struct bytes next; done < len && layer_error(layer) == NULL && (next = layer_peek(layer, 1)).len > 0;) {
        const size_t taken = (size_t)number_min(next.len, len - done);
        memcpy((uint8_t *)to + done, next.at, taken);
        layer_skip(layer, taken);
        done += taken;
    }
    return done;
}

bool layer_begins_with(struct layer *layer, const char *magic, size_t len)
{
    const struct bytes next = layer_peek(layer, len);
    return next.len >= len && memcmp(next.at, magic, len) == 0;
}
