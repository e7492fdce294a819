#include "fs/pactctl/tar/zstd_frames.h"

#include "proto/base/little_endian.h"
#include "proto/base/number.h"

/* RFC 8878 has the layout. */
uint64_t zstd_frames_advance(struct zstd_frames *frames, struct bytes next)
{
    enum { MAGIC_BYTES = 4, BLOCK_HEADER_BYTES = 3, CHECKSUM_BYTES = 4, REPEATED_BYTE = 1 };
    static const uint8_t dictionary_bytes[] = {0, 1, 2, 4}, size_bytes[] = {0, 2, 4, 8};
    const uint64_t header = le_get(next.at, (size_t)number_min(next.len, ZSTD_HEADER_BYTES));
    if (frames->is_in_frame) {
        const uint64_t content = (header >> 1 & 3) == REPEATED_BYTE ? 1 : (header & 0xffffff) >> 3;
        frames->is_in_frame = (header & 1) == 0;
        return BLOCK_HEADER_BYTES + content + (!frames->is_in_frame && frames->has_checksum ? CHECKSUM_BYTES : 0);
    }
    if ((header & 0xfffffff0) == 0x184d2a50) /* a skippable frame */
        return ZSTD_HEADER_BYTES + (header >> 32);
    if ((uint32_t)header != 0xfd2fb528)
        return 0;
    const uint8_t flags = (uint8_t)(header >> 32);
    const bool is_one_segment = (flags & 0x20) != 0, has_one_more_byte = !is_one_segment || flags >> 6 == 0;
    *frames = (struct zstd_frames){.is_in_frame = true, .has_checksum = (flags & 4) != 0};
    return MAGIC_BYTES + 1u + has_one_more_byte + dictionary_bytes[flags & 3] + size_bytes[flags >> 6];
}
