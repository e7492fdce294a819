/* Encodes and decodes the items of audit.h. */
#include "proto/audit.h"
#include "proto/base/little_endian.h"
#include "proto/base/memory.h"
#include "proto/codec_mapping.h"

#include <assert.h>

enum { LENGTH_BYTES = 4 };

static void map_audit_change(struct mapping *mapping, struct audit_change *ours, Pact__AuditChange *wire)
{
    MAP(zxid);
    MAP(time_ns);
    MAP(event);
    MAP(kind);
    MAP(exchange);
    MAP(path);
    MAP(to);
    MAP(subject);
    MAP(detail);
    MAP(cause);
    MAP(session);
    MAP(principal);
    MAP(host);
    MAP(is_host_verified);
    MAP(ids);
    map_optional_author(mapping, &ours->author, &wire->author);
}

static void map_audit_gap(struct mapping *mapping, struct audit_gap *ours, Pact__AuditGap *wire)
{
    MAP(owner);
    MAP(after);
    MAP(last);
    MAP(last_ns);
}

static void map_audit_end(struct mapping *mapping, struct audit_end *ours, Pact__AuditEnd *wire)
{
    MAP(zxid);
    MAP(skip);
    MAP(newest);
    MAP(oldest);
    MAP(oldest_ns);
    MAP_MESSAGE_LIST(gaps, gap_count, struct audit_gap, audit_gap);
}

static void map_audit_item(struct mapping *mapping, struct audit_item *ours, Pact__AuditItem *wire)
{
    if (ours->is_end)
        MAP_MESSAGE(end, audit_end);
    else
        MAP_MESSAGE(change, audit_change);
}

/* Returns how many bytes of an arena are enough to pack the item. The number of gaps has no limit. */
static size_t packing_room(const struct audit_item *item)
{
    const size_t padding = _Alignof(max_align_t);
    if (!item->is_end)
        return sizeof(Pact__AuditChange) + sizeof(Pact__Author) + 2 * padding;
    const size_t gap_room = sizeof(Pact__AuditGap *) + sizeof(Pact__AuditGap) + padding;
    return sizeof(Pact__AuditEnd) + 2 * padding + item->end.gap_count * gap_room;
}

void encode_audit_item(const struct audit_item *item, struct buffer *to)
{
    struct arena arena;
    const size_t room = packing_room(item);
    arena_on(&arena, mem_alloc(room), room);
    Pact__AuditItem packed = PACT__AUDIT_ITEM__INIT;
    packed.item_case = item->is_end ? PACT__AUDIT_ITEM__ITEM_END : PACT__AUDIT_ITEM__ITEM_CHANGE;
    map_audit_item(&(struct mapping){.packs = true, .arena = &arena}, (struct audit_item *)item, &packed);
    assert(!arena.full);
    const size_t len = protobuf_c_message_get_packed_size(&packed.base);
    to->at = mem_reserve(to->at, &to->capacity, to->len + LENGTH_BYTES + len, 1);
    le_put(to->at + to->len, len, LENGTH_BYTES);
    to->len += LENGTH_BYTES + protobuf_c_message_pack(&packed.base, to->at + to->len + LENGTH_BYTES);
    free(arena.at);
}

static int unpack_audit_item(struct arena *arena, Pact__AuditItem *from, struct audit_item *to)
{
    if (from->item_case == PACT__AUDIT_ITEM__ITEM__NOT_SET)
        return ERR_CORRUPT;
    struct mapping mapping = {.arena = arena};
    *to = (struct audit_item){.is_end = from->item_case == PACT__AUDIT_ITEM__ITEM_END};
    map_audit_item(&mapping, to, from);
    return mapping.err;
}

int decode_audit_item(struct bytes *from, struct arena *arena, struct audit_item *item)
{
    const uint8_t *at = from->at;
    void *parsed;
    if (from->len < LENGTH_BYTES || le_get(at, LENGTH_BYTES) > from->len - LENGTH_BYTES)
        return ERR_CORRUPT;
    const size_t len = (size_t)le_get(at, LENGTH_BYTES);
    int code = parse(&pact__audit_item__descriptor, (struct bytes){at + LENGTH_BYTES, len}, arena, &parsed);
    if (code == ERR_OK)
        code = unpack_audit_item(arena, parsed, item);
    if (code == ERR_OK)
        *from = (struct bytes){at + LENGTH_BYTES + len, from->len - LENGTH_BYTES - len};
    return code;
}
