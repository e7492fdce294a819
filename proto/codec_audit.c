/* Encodes and decodes the items of audit.h. */
#include "proto/audit.h"
#include "proto/base/little_endian.h"
#include "proto/base/memory.h"
#include "proto/codec_internal.h"

enum { LENGTH_BYTES = 4 };

static void pack_change(const struct audit_change *from, Pact__AuditChange *to, Pact__Author *author)
{
    to->zxid = from->zxid;
    to->time_ns = from->time_ns;
    to->event = from->event;
    to->kind = from->kind;
    to->exchange = from->exchange;
    to->path = pack_bytes(from->path);
    to->to = pack_bytes(from->to);
    to->subject = pack_bytes(from->subject);
    to->detail = pack_bytes(from->detail);
    to->cause = from->cause;
    to->session = from->session;
    to->principal = pack_bytes(from->principal);
    to->host = pack_bytes(from->host);
    to->is_host_verified = from->is_host_verified;
    to->ids = pack_bytes(from->ids);
    to->author = pack_author(&from->author, author);
}

/* The caller frees to->gaps. */
static void pack_end(const struct audit_end *from, Pact__AuditEnd *to)
{
    to->zxid = from->zxid;
    to->skip = from->skip;
    to->newest = from->newest;
    to->oldest = from->oldest;
    to->oldest_ns = from->oldest_ns;
    to->n_gaps = from->gap_count;
    if (to->n_gaps == 0)
        return;
    to->gaps = mem_array(to->n_gaps, sizeof(Pact__AuditGap *) + sizeof(Pact__AuditGap));
    Pact__AuditGap *gaps = (void *)(to->gaps + to->n_gaps);
    for (size_t i = 0; i < to->n_gaps; i++) {
        to->gaps[i] = &gaps[i];
        pact__audit_gap__init(&gaps[i]);
        gaps[i].owner = pack_bytes(from->gaps[i].owner);
        gaps[i].after = from->gaps[i].after;
        gaps[i].last = from->gaps[i].last;
        gaps[i].last_ns = from->gaps[i].last_ns;
    }
}

void encode_audit_item(const struct audit_item *item, struct buffer *to)
{
    Pact__AuditItem packed = PACT__AUDIT_ITEM__INIT;
    Pact__AuditChange change = PACT__AUDIT_CHANGE__INIT;
    Pact__AuditEnd end = PACT__AUDIT_END__INIT;
    Pact__Author author;
    if (item->is_end) {
        pack_end(&item->end, &end);
        packed.item_case = PACT__AUDIT_ITEM__ITEM_END;
        packed.end = &end;
    } else {
        pack_change(&item->change, &change, &author);
        packed.item_case = PACT__AUDIT_ITEM__ITEM_CHANGE;
        packed.change = &change;
    }
    const size_t len = protobuf_c_message_get_packed_size(&packed.base);
    to->at = mem_reserve(to->at, &to->capacity, to->len + LENGTH_BYTES + len, 1);
    le_put(to->at + to->len, len, LENGTH_BYTES);
    to->len += LENGTH_BYTES + protobuf_c_message_pack(&packed.base, to->at + to->len + LENGTH_BYTES);
    free(end.gaps);
}

static struct audit_change unpack_change(const Pact__AuditChange *from)
{
    return (struct audit_change){.zxid = from->zxid,
                                 .time_ns = from->time_ns,
                                 .event = from->event,
                                 .kind = from->kind,
                                 .exchange = from->exchange,
                                 .path = unpack_bytes(from->path),
                                 .to = unpack_bytes(from->to),
                                 .subject = unpack_bytes(from->subject),
                                 .detail = unpack_bytes(from->detail),
                                 .cause = from->cause,
                                 .session = from->session,
                                 .principal = unpack_bytes(from->principal),
                                 .host = unpack_bytes(from->host),
                                 .is_host_verified = from->is_host_verified,
                                 .ids = unpack_bytes(from->ids),
                                 .author = unpack_author(from->author)};
}

static int unpack_end(const Pact__AuditEnd *from, struct arena *arena, struct audit_item *item)
{
    struct audit_gap *gaps = arena_alloc(arena, from->n_gaps * sizeof *gaps);
    if (gaps == NULL)
        return ERR_TOO_BIG;
    for (size_t i = 0; i < from->n_gaps; i++) {
        const Pact__AuditGap *gap = from->gaps[i];
        gaps[i] = (struct audit_gap){unpack_bytes(gap->owner), gap->after, gap->last, gap->last_ns};
    }
    *item = (struct audit_item){
        .is_end = true,
        .end = {from->zxid, from->skip, from->newest, from->oldest, from->oldest_ns, gaps, from->n_gaps}};
    return ERR_OK;
}

int decode_audit_item(struct bytes *from, struct arena *arena, struct audit_item *item)
{
    const uint8_t *at = from->at;
    void *parsed;
    if (from->len < LENGTH_BYTES || le_get(at, LENGTH_BYTES) > from->len - LENGTH_BYTES)
        return ERR_CORRUPT;
    const size_t len = (size_t)le_get(at, LENGTH_BYTES);
    int code = parse(&pact__audit_item__descriptor, (struct bytes){at + LENGTH_BYTES, len}, arena, &parsed);
    if (code != ERR_OK)
        return code;
    const Pact__AuditItem *in = parsed;
    if (in->item_case == PACT__AUDIT_ITEM__ITEM_CHANGE)
        *item = (struct audit_item){.change = unpack_change(in->change)};
    else if (in->item_case == PACT__AUDIT_ITEM__ITEM_END)
        code = unpack_end(in->end, arena, item);
    else
        code = ERR_CORRUPT;
    if (code == ERR_OK)
        *from = (struct bytes){at + LENGTH_BYTES + len, from->len - LENGTH_BYTES - len};
    return code;
}
