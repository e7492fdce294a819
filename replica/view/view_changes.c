/* view_changes.c - decodes the changes that are sent to a view. See view_changes.h. All input is validated. */
#include "replica/view/view_changes.h"

#include <stdlib.h>

#include "replica/state/apply/changes.h"

static char *get_name(struct reader *in)
{
    struct bytes name = get_bytes(in, get_u8(in));
    return changes_name(name);
}

int view_take_change(struct reader *in, struct changes *changes)
{
    struct change *change = changes_add(changes, get_u8(in), NULL);
    change->node_kind = get_u8(in);
    uint8_t bits = get_u8(in);
    bool *const flags[] = {&change->replaced, &change->exchange, &change->linked,
                           &change->unborn,   &change->birth,    &change->reshaped};
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
        *flags[i] = bits >> i & 1;
    change->id = get_u64(in);
    change->name_id = get_u64(in);
    change->parent = get_u64(in);
    change->to_parent = get_u64(in);
    change->new_size = get_u64(in);
    change->unborn_of = get_u64(in);
    change->lock = get_u64(in);
    const uint64_t detail = get_u64(in);
    if (change->kind == CHANGE_DATA)
        change->put = (struct byte_span){(uint32_t)detail, (uint32_t)(detail >> 32)};
    else
        change->lock_session = detail;
    change->name = get_name(in);
    char *to_name = get_name(in);
    if (bits >> 6 & 1)
        change->to_name = to_name;
    else
        free(to_name);
    bool known = change->kind >= CHANGE_CREATE && change->kind <= CHANGE_LOCK;
    if (bits >> 7 && change->kind == CHANGE_LOCK) /* see view_write_change */
        change->kind = CHANGE_CLOSE_WRITE;
    else if (change->kind == CHANGE_DELETE)
        change->hidden = bits >> 7;
    else
        change->stays_open = bits >> 7;
    return in->bad || !known ? ERR_CORRUPT : ERR_OK;
}

bool view_next_record(struct reader *in, uint8_t *kind, struct bytes *payload)
{
    uint32_t len = get_u32(in);
    *kind = get_u8(in);
    *payload = get_bytes(in, len);
    return !in->bad;
}

static int read_missed(struct bytes payload, struct changes *changes)
{
    struct reader in = {payload.at, payload.len, false};
    uint8_t kind;
    int code = ERR_OK;
    changes_clear(changes);
    changes->zxid = get_u64(&in);
    changes->session = get_u64(&in);
    changes->number = get_u64(&in);
    while (code == ERR_OK && !in.bad && in.left > 0) {
        const bool is_change = view_next_record(&in, &kind, &payload) && kind == VIEW_CHANGE;
        code = is_change ? view_take_change(&(struct reader){payload.at, payload.len, false}, changes) : ERR_CORRUPT;
    }
    return in.bad ? ERR_CORRUPT : code;
}

bool view_next_missed(struct bytes *records, struct changes *changes)
{
    struct reader in = {records->at, records->len, false};
    struct bytes payload;
    uint8_t kind;
    if (records->len == 0 || !view_next_record(&in, &kind, &payload) || kind != VIEW_MISSED)
        return false;
    *records = (struct bytes){in.at, in.left};
    return read_missed(payload, changes) == ERR_OK;
}

int view_take_missed(struct bytes payload, struct view_step *step)
{
    struct changes changes = {0};
    const int code = read_missed(payload, &changes);
    if (code == ERR_OK)
        view_write_missed(&step->missed, &changes);
    changes_free(&changes);
    return code;
}
