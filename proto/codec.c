/* Turns any outermost message into bytes and back. */
#include "proto/codec_mapping.h"

#include <stdlib.h>

enum { SCRATCH_BYTES = 4096 };

static bool has_unknown_fields(const ProtobufCMessage *message);

static bool any_unknown(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    const uint8_t *base = (const uint8_t *)message;
    const void *const member = base + field->offset;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        const size_t count = *(const size_t *)(const void *)(base + field->quantifier_offset);
        ProtobufCMessage *const *list = *(ProtobufCMessage *const *const *)member;
        for (size_t i = 0; i < count; i++)
            if (has_unknown_fields(list[i]))
                return true;
        return false;
    }
    const bool oneof = (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;
    if (oneof && *(const uint32_t *)(const void *)(base + field->quantifier_offset) != field->id)
        return false;
    const ProtobufCMessage *inner = *(ProtobufCMessage *const *)member;
    return inner != NULL && has_unknown_fields(inner);
}

/* Whether the message, or one inside it, has a field that this version does not know. */
static bool has_unknown_fields(const ProtobufCMessage *message)
{
    if (message->n_unknown_fields != 0)
        return true;
    const ProtobufCMessageDescriptor *descriptor = message->descriptor;
    for (unsigned i = 0; i < descriptor->n_fields; i++)
        if (descriptor->fields[i].type == PROTOBUF_C_TYPE_MESSAGE && any_unknown(message, &descriptor->fields[i]))
            return true;
    return false;
}

int parse(const ProtobufCMessageDescriptor *descriptor, struct bytes from, struct arena *arena, void **message)
{
    *message = protobuf_c_message_unpack(descriptor, &arena->allocator, from.len, from.at);
    if (*message != NULL)
        return ERR_OK;
    return arena->full ? ERR_TOO_BIG : ERR_CORRUPT;
}

/* --- decoding --- */

int format_decode(const struct format *format, struct bytes from, struct arena *arena, void *to)
{
    if (from.len > format->limit)
        return ERR_TOO_BIG;
    void *parsed;
    const int err = parse(format->descriptor, from, arena, &parsed);
    if (err != ERR_OK)
        return err;
    if (format->refuses_unknown_fields && has_unknown_fields(parsed))
        return ERR_BAD_FORMAT;
    struct mapping mapping = {.arena = arena};
    format->map(&mapping, to, parsed);
    return mapping.err;
}

/* --- encoding --- */

static int serialise(const ProtobufCMessage *message, size_t limit, struct buffer *to)
{
    const size_t len = protobuf_c_message_get_packed_size(message);
    if (len > limit)
        return ERR_TOO_BIG;
    if (len > to->capacity) {
        const size_t capacity = len < 256 ? 256 : len + len / 4;
        uint8_t *at = malloc(capacity); /* the old contents are not wanted: no realloc */
        if (at == NULL)
            return ERR_TOO_MANY;
        free(to->at);
        to->at = at;
        to->capacity = capacity;
    }
    to->len = protobuf_c_message_pack(message, to->at);
    return ERR_OK;
}

/* Builds protobuf's struct in an empty arena. The result is incomplete if the arena is then full. */
static ProtobufCMessage *pack(const struct format *format, const void *from, struct arena *arena)
{
    ProtobufCMessage *packed = arena_alloc(arena, format->descriptor->sizeof_message);
    format->descriptor->message_init(packed);
    format->map(&(struct mapping){.packs = true, .arena = arena}, (void *)from, packed); /* Packing only reads. */
    return packed;
}

/* Protobuf's structs are built on the stack; only what is too large for it (a large multi) takes a real arena. */
int format_encode(const struct format *format, const void *from, struct buffer *to)
{
    _Alignas(max_align_t) uint8_t stack[SCRATCH_BYTES];
    struct arena scratch;
    arena_on(&scratch, stack, sizeof stack);
    const ProtobufCMessage *packed = pack(format, from, &scratch);
    if (!scratch.full)
        return serialise(packed, format->limit, to);

    struct arena *arena = arena_new();
    packed = pack(format, from, arena);
    const int err = arena->full ? ERR_TOO_BIG : serialise(packed, format->limit, to);
    arena_free(arena);
    return err;
}
