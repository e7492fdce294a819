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
    to->ids = pack_bytes(from->ids);
    to->author = pack_author(&from->author, author);
}

void encode_audit_item(const struct audit_item *item, struct buffer *to)
{
    Pact__AuditItem packed = PACT__AUDIT_ITEM__INIT;
    Pact__AuditChange change = PACT__AUDIT_CHANGE__INIT;
    Pact__AuditEnd end = PACT__AUDIT_END__INIT;
    Pact__Author author;
    if (item->is_end) {
        end.zxid = item->end.zxid;
        end.skip = item->end.skip;
        end.newest = item->end.newest;
        end.oldest = item->end.oldest;
        end.oldest_ns = item->end.oldest_ns;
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
                                 .ids = unpack_bytes(from->ids),
                                 .author = unpack_author(from->author)};
}

int decode_audit_item(struct bytes *from, struct arena *arena, struct audit_item *item)
{
    const uint8_t *at = from->at;
    void *parsed;
    if (from->len < LENGTH_BYTES || le_get(at, LENGTH_BYTES) > from->len - LENGTH_BYTES)
        return ERR_CORRUPT;
    const size_t len = (size_t)le_get(at, LENGTH_BYTES);
    const int code = parse(&pact__audit_item__descriptor, (struct bytes){at + LENGTH_BYTES, len}, arena, &parsed);
    if (code != ERR_OK)
        return code;
    const Pact__AuditItem *in = parsed;
    if (in->item_case == PACT__AUDIT_ITEM__ITEM_CHANGE)
        *item = (struct audit_item){.change = unpack_change(in->change)};
    else if (in->item_case == PACT__AUDIT_ITEM__ITEM_END)
        *item = (struct audit_item){
            .is_end = true,
            .end = {in->end->zxid, in->end->skip, in->end->newest, in->end->oldest, in->end->oldest_ns}};
    else
        return ERR_CORRUPT;
    *from = (struct bytes){at + LENGTH_BYTES + len, from->len - LENGTH_BYTES - len};
    return ERR_OK;
}
