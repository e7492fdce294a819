#include "fs/pactctl/tar/tar_input.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "fs/pactctl/tar/decoders.h"
#include "fs/pactctl/tar/tar_block.h"
#include "proto/base/memory.h"

enum { LAYERS_MAX = 8 }; /* A compressed file can contain itself. */

struct tar_input {
    int fd;
    bool owns_fd;
    struct layer *top;
};

/* The formats without a magic number come last. */
static const struct decoder *const decoders[] = {&gzip_decoder, &bzip2_decoder, &xz_decoder,         &lzip_decoder,
                                                 &zstd_decoder, &lz4_decoder,   &legacy_lz4_decoder, &compress_decoder,
                                                 &lzop_decoder, &lzma_decoder,  &uu_decoder,         NULL};

static bool begins_archive(struct layer *layer)
{
    struct tar_block first;
    const struct bytes head = layer_peek(layer, sizeof first);
    if (head.len < sizeof first)
        return false;
    memcpy(&first, head.at, sizeof first);
    return tar_is_header(&first) || tar_is_zeros(&first);
}

/* The test for a tar header comes first, because the first name in an archive can begin like a compressed file. Bytes
 * that no decoder knows pass through, and the parser refuses them. */
static const struct decoder *find_decoder(struct layer *layer)
{
    const struct decoder *const *decoder = decoders;
    if (begins_archive(layer))
        return NULL;
    while (*decoder != NULL && !(*decoder)->recognizes(layer))
        decoder++;
    return *decoder;
}

struct tar_input *tar_input_open(const char *path)
{
    struct tar_input *input = mem_new(sizeof *input);
    const struct decoder *decoder;
    input->owns_fd = strcmp(path, "-") != 0;
    input->fd = input->owns_fd ? open(path, O_RDONLY | O_CLOEXEC) : STDIN_FILENO;
    const int error = errno;
    input->top = layer_of_file(input->fd);
    if (input->fd < 0)
        layer_fail(input->top, strerror(error));
    for (unsigned count = 0; count < LAYERS_MAX && (decoder = find_decoder(input->top)) != NULL; count++)
        input->top = layer_above(input->top, decoder);
    return input;
}

size_t tar_input_read(struct tar_input *input, void *to, size_t len)
{
    return layer_read(input->top, to, len);
}

size_t tar_input_peek(struct tar_input *input, void *to, size_t len)
{
    const struct bytes next = layer_peek(input->top, len);
    if (len > next.len)
        len = next.len;
    memcpy(to, next.at, len);
    return len;
}

const char *tar_input_error(const struct tar_input *input)
{
    return layer_error(input->top);
}

void tar_input_close(struct tar_input *input)
{
    layer_free(input->top);
    if (input->owns_fd && input->fd >= 0)
        close(input->fd);
    free(input);
}

bool tar_input_is_archive(struct tar_input *input)
{
    return begins_archive(input->top);
}
