/*
 * codec_mapping.h - lists the fields of a message once, for packing and for unpacking.
 *
 * Each message of pact.proto has one function, named after the message as protobuf-c spells it:
 *
 *     static void map_snapshot_begin(struct mapping *mapping, struct message_snapshot_begin *ours,
 *                                    Pact__SnapshotBegin *wire)
 *     {
 *         MAP(zxid);
 *         MAP(nodes);
 *     }
 *
 * The macros rely on the names of the three parameters. The compiler reports a field whose two types do not match.
 *
 * Packing copies `ours` to `wire`. `ours` is then the caller's const input, which other threads may be reading, so a
 * function may write to `ours` only if mapping->packs is false. Unpacking copies `wire` to `ours`, which begins as
 * zeros. Both directions borrow bytes, and allocate lists and inner messages in the arena.
 */
#ifndef PACT_CODEC_MAPPING_H
#define PACT_CODEC_MAPPING_H

#include "proto/codec_internal.h"

struct mapping {
    bool packs;
    struct arena *arena;
    int err; /* the first failure; the remaining fields are still mapped, but no further items of a list */
};

/* Maps a number, an enum, a bool or a `struct bytes`. Each macro with _AS is for a field that has two names. */
#define MAP(field)                    MAP_AS(field, field)
#define MAP_AS(our_field, wire_field) FUNCTION_FOR (&ours->our_field)(mapping, &ours->our_field, &wire->wire_field)

/* Maps an array of bytes. Unpacking fails if the wire has another length. */
#define MAP_FIXED(field) map_fixed(mapping, ours->field, sizeof ours->field, &wire->field)

/* Maps an inner message with the function map_TYPE. Unpacking fails if the inner message is missing. */
#define MAP_MESSAGE(field, type)                    MAP_MESSAGE_AS(field, field, type)
#define MAP_MESSAGE_AS(our_field, wire_field, type) MAP_INNER(&ours->our_field, wire->wire_field, type)
#define MAP_INNER(our_pointer, wire_pointer, type)                                                                     \
    do {                                                                                                               \
        CREATE_INNER(wire_pointer, type);                                                                              \
        if ((wire_pointer) == NULL)                                                                                    \
            mapping_fail(mapping);                                                                                     \
        else                                                                                                           \
            map_##type(mapping, our_pointer, wire_pointer);                                                            \
    } while (0)

/* Creates an inner message when packing. A message without fields needs nothing more. */
#define CREATE_INNER(wire_pointer, type)                                                                               \
    do {                                                                                                               \
        if (mapping->packs && ((wire_pointer) = arena_alloc(mapping->arena, sizeof *(wire_pointer))) != NULL)          \
            pact__##type##__init(wire_pointer);                                                                        \
    } while (0)

/* These three map a repeated field of numbers, of bytes and of messages. `count` is our field for its length. */
#define MAP_NUMBER_LIST(field, count)                                                                                  \
    map_number_list(mapping, &ours->field, &ours->count, &wire->field, &wire->n_##field)
#define MAP_BYTES_LIST(field, count) map_bytes_list(mapping, &ours->field, &ours->count, &wire->field, &wire->n_##field)
#define MAP_MESSAGE_LIST(field, count, our_type, type)                                                                 \
    do {                                                                                                               \
        our_type *items = (our_type *)ours->field;                                                                     \
        if (mapping->packs) {                                                                                          \
            wire->field = mapping_array(mapping, ours->count, sizeof *wire->field);                                    \
            wire->n_##field = ours->count;                                                                             \
        } else {                                                                                                       \
            ours->field = items = mapping_array(mapping, wire->n_##field, sizeof *items);                              \
            ours->count = wire->n_##field;                                                                             \
        }                                                                                                              \
        for (size_t i = 0; i < ours->count && mapping->err == ERR_OK; i++)                                             \
            MAP_INNER(&items[i], wire->field[i], type);                                                                \
    } while (0)

/* Records ERR_TOO_BIG if the arena is full, and otherwise ERR_CORRUPT. */
void mapping_fail(struct mapping *mapping);
/* Returns an array of zeros in the arena. If the arena is full, fails the mapping and returns NULL. */
void *mapping_array(struct mapping *mapping, size_t count, size_t size);

/* Checks untrusted input. Packing ignores the condition; codec_form.c has the checks for both directions. */
static inline void require_of_input(struct mapping *mapping, bool condition)
{
    if (!mapping->packs && !condition)
        mapping_fail(mapping);
}

/* Checks that a case of the message's oneof is set. A newer peer's kind stands among the unknown fields. */
static inline void require_known_kind(struct mapping *mapping, const ProtobufCMessage *wire, uint32_t wire_case)
{
    if (!mapping->packs && wire_case == 0)
        mapping->err = wire->n_unknown_fields != 0 ? ERR_BAD_FORMAT : ERR_CORRUPT;
}

/* Returns whether the side that is being read has an optional inner message. */
static inline bool is_present(const struct mapping *mapping, bool is_in_ours, const void *wire_pointer)
{
    return mapping->packs ? is_in_ours : wire_pointer != NULL;
}

/* These are parts of several messages. */
void map_where(struct mapping *mapping, struct where *ours, Pact__Where *wire);
void map_optional_author(struct mapping *mapping, struct author *ours, Pact__Author **wire);

/* --- what the macros call --- */

void map_fixed(struct mapping *mapping, uint8_t *ours, size_t len, ProtobufCBinaryData *wire);
void map_number_list(struct mapping *mapping, const uint64_t **ours, size_t *count, uint64_t **wire,
                     size_t *wire_count);
void map_bytes_list(struct mapping *mapping, const struct bytes **ours, size_t *count, ProtobufCBinaryData **wire,
                    size_t *wire_count);

#define DEFINE_SCALAR(name, our_type, wire_type)                                                                       \
    static inline void name(const struct mapping *mapping, our_type *ours, wire_type *wire)                            \
    {                                                                                                                  \
        if (mapping->packs)                                                                                            \
            *wire = (wire_type)(*ours);                                                                                \
        else                                                                                                           \
            *ours = (our_type)(*wire);                                                                                 \
    }
DEFINE_SCALAR(map_uint32, uint32_t, uint32_t) /* Our enums are compatible with uint32_t. */
DEFINE_SCALAR(map_uint64, uint64_t, uint64_t)
DEFINE_SCALAR(map_int64, int64_t, int64_t)
DEFINE_SCALAR(map_error_code, int, uint32_t)
DEFINE_SCALAR(map_bool, bool, protobuf_c_boolean)

static inline void map_bytes(const struct mapping *mapping, struct bytes *ours, ProtobufCBinaryData *wire)
{
    if (mapping->packs)
        *wire = pack_bytes(*ours);
    else
        *ours = unpack_bytes(*wire);
}

/* Our field's type selects the function, and the compiler checks the wire's field against that function. */
/* clang-format off */
#define FUNCTION_FOR(our_pointer)                                                                                      \
    _Generic(our_pointer,                                                                                              \
        uint32_t *: map_uint32,                                                                                        \
        uint64_t *: map_uint64,                                                                                        \
        int64_t *: map_int64,                                                                                          \
        int *: map_error_code,                                                                                         \
        bool *: map_bool,                                                                                              \
        struct bytes *: map_bytes)
/* clang-format on */

#endif
