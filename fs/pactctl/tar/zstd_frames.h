/* zstd_frames.h - finds the end of zstd's frames. bsdtar pads with zeros what it writes to a pipe, and libarchive's
 * filter for zstd refuses that padding. */
#ifndef PACT_ZSTD_FRAMES_H
#define PACT_ZSTD_FRAMES_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"

enum { ZSTD_HEADER_BYTES = 8 };

/* The position in a stream. Initialise it to {0}. */
struct zstd_frames {
    bool is_in_frame, has_checksum;
};

/* Returns the length of the frame header, block or skippable frame that begins at `next`, and advances over it. Returns
 * 0 if none begins there. `next` has at least ZSTD_HEADER_BYTES, unless the stream ends before. */
uint64_t zstd_frames_advance(struct zstd_frames *frames, struct bytes next);

#endif
