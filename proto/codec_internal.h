/* codec_internal.h - what the parts of the codec share. Included by proto/codec*.c alone. */
#ifndef PACT_CODEC_INTERNAL_H
#define PACT_CODEC_INTERNAL_H

#include "proto/codec.h"

#include <proto/pact.pb-c.h>

/* One block that is given out from front to back. A block of LIMIT_ARENA_BYTES is mapped at once, but the kernel
 * gives memory only to the pages that are used. */
struct arena {
    uint8_t *at;
    size_t used, size; /* bytes */
    bool full;         /* something was asked for that did not fit */
    ProtobufCAllocator allocator;
};

void arena_on(struct arena *arena, void *at, size_t size); /* an arena over the caller's memory; not to be freed */
void *arena_alloc(struct arena *arena, size_t size);       /* aligned for any type; NULL (and full): no room */

/* Whether a request, or a message, keeps to the counts, lengths and enums of request.h, message.h and limits.h. Both
 * directions check the same, so that whatever can be encoded can be decoded. ERR_OK, ERR_CORRUPT or ERR_TOO_BIG. */
int form_check_request(const struct request *request);
int form_check_message(const struct message *message);

/* Parses into the arena. ERR_OK, ERR_CORRUPT, or ERR_TOO_BIG: the arena is full. */
int parse(const ProtobufCMessageDescriptor *descriptor, struct bytes from, struct arena *arena, void **message);

struct mapping;

/* An outermost message. `map` gets a pointer to our plain struct and one to protobuf's; see codec_mapping.h. */
struct format {
    const ProtobufCMessageDescriptor *descriptor;
    void (*map)(struct mapping *mapping, void *plain, void *packed);
    size_t limit;                /* bytes of the encoding */
    bool refuses_unknown_fields; /* at any depth, with ERR_BAD_FORMAT */
};

/* Packs and serialises, replacing the buffer's contents. ERR_OK, ERR_TOO_BIG: more than the limit; ERR_TOO_MANY: no
 * memory. */
int format_encode(const struct format *format, const void *from, struct buffer *to);
/* Parses and unpacks into `to`, which must be zeros. ERR_OK, ERR_CORRUPT, ERR_TOO_BIG or ERR_BAD_FORMAT. */
int format_decode(const struct format *format, struct bytes from, struct arena *arena, void *to);

static inline ProtobufCBinaryData pack_bytes(struct bytes bytes)
{
    return (ProtobufCBinaryData){.len = bytes.len, .data = (uint8_t *)(uintptr_t)bytes.at};
}

static inline struct bytes unpack_bytes(ProtobufCBinaryData data)
{
    return (struct bytes){data.data, data.len};
}

#endif
