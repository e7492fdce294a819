#include "proto/codec_mapping.h"

void mapping_fail(struct mapping *mapping)
{
    if (mapping->err == ERR_OK)
        mapping->err = mapping->arena->full ? ERR_TOO_BIG : ERR_CORRUPT;
}

void *mapping_array(struct mapping *mapping, size_t count, size_t size)
{
    void *array = arena_alloc(mapping->arena, count * size);
    if (array == NULL)
        mapping_fail(mapping);
    else
        memset(array, 0, count * size);
    return array;
}

void map_fixed(struct mapping *mapping, uint8_t *ours, size_t len, ProtobufCBinaryData *wire)
{
    if (mapping->packs)
        *wire = pack_bytes((struct bytes){ours, len});
    else if (wire->len != len)
        mapping_fail(mapping);
    else
        memcpy(ours, wire->data, len);
}

void map_number_list(struct mapping *mapping, const uint64_t **ours, size_t *count, uint64_t **wire, size_t *wire_count)
{
    if (mapping->packs) {
        *wire = (uint64_t *)*ours; /* Packing only reads. */
        *wire_count = *count;
    } else {
        *ours = *wire;
        *count = *wire_count;
    }
}

void map_bytes_list(struct mapping *mapping, const struct bytes **ours, size_t *count, ProtobufCBinaryData **wire,
                    size_t *wire_count)
{
    struct bytes *items = (struct bytes *)*ours;
    if (mapping->packs) {
        *wire = mapping_array(mapping, *count, sizeof **wire);
        *wire_count = *count;
    } else {
        *ours = items = mapping_array(mapping, *wire_count, sizeof *items);
        *count = *wire_count;
    }
    for (size_t i = 0; i < *count && mapping->err == ERR_OK; i++)
        map_bytes(mapping, &items[i], &(*wire)[i]);
}

void map_where(struct mapping *mapping, struct where *ours, Pact__Where *wire)
{
    MAP(id);
    MAP(path);
}

/* A command is cut at its limit, since it is only for display. */
static void map_author(struct mapping *mapping, struct author *ours, Pact__Author *wire)
{
    const size_t limit = LIMIT_AUTHOR_COMMAND_BYTES;
    MAP(uid);
    MAP(pid);
    if (mapping->packs)
        wire->command = pack_bytes((struct bytes){ours->command, strnlen(ours->command, limit)});
    else if (wire->command.len > 0)
        memcpy(ours->command, wire->command.data, wire->command.len < limit ? wire->command.len : limit);
}

void map_optional_author(struct mapping *mapping, struct author *ours, Pact__Author **wire)
{
    if (is_present(mapping, ours->pid != 0, *wire))
        MAP_INNER(ours, *wire, author);
}
