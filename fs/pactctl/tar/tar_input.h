/* tar_input.h - reads the bytes of an archive from a file or a pipe, and decompresses them if they are compressed. */
#ifndef PACT_TAR_INPUT_H
#define PACT_TAR_INPUT_H

#include <stdbool.h>
#include <stddef.h>

#define TAR_ENDLESS "more than 256 MiB of padding follow its end"

struct tar_input;

/* "-" is standard input. Never NULL: an input that cannot be opened has an error, and no bytes. */
struct tar_input *tar_input_open(const char *path);
/* Returns how many bytes were read. Fewer than `len` means the end, or an error. */
size_t tar_input_read(struct tar_input *input, void *to, size_t len);
/* Works like tar_input_read for at most 32 KiB, but leaves the bytes in the input. */
size_t tar_input_peek(struct tar_input *input, void *to, size_t len);
/* Returns whether the next bytes begin a tar archive. It takes none. */
bool tar_input_is_archive(struct tar_input *input);
/* Returns what went wrong, or NULL. The text lives as long as the input. */
const char *tar_input_error(const struct tar_input *input);
void tar_input_close(struct tar_input *input);

#endif
