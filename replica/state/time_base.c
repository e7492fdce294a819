/* time_base.c - the state's time base (proto/request.h), and its record in snapshots. */
#include "replica/state/base/time_math.h"
#include "replica/state/base/wire.h"
#include "replica/state/record.h"

const struct time_base *state_time_base(const struct state *state)
{
    return &state->time_base;
}

int64_t state_date_ns(const struct state *state)
{
    return time_plus(state->stamp_ns, state->time_base.offset_ns);
}

bool time_base_equal(const struct time_base *a, const struct time_base *b)
{
    return a->offset_ns == b->offset_ns && a->boot == b->boot && a->boot_stamp_ns == b->boot_stamp_ns;
}

size_t record_time_base(const struct state *state, uint8_t to[RECORD_HEAD_MAX_BYTES])
{
    struct writer out = {to};
    if (time_base_equal(&state->time_base, &(struct time_base){0}))
        return 0;
    put_i64(&out, state->time_base.offset_ns);
    put_u64(&out, state->time_base.boot);
    put_i64(&out, state->time_base.boot_stamp_ns);
    return (size_t)(out.at - to);
}

int record_read_time_base(struct bytes from, struct state *state)
{
    struct reader in = {from.at, from.len, false};
    state->time_base.offset_ns = get_i64(&in);
    state->time_base.boot = get_u64(&in);
    state->time_base.boot_stamp_ns = get_i64(&in);
    return in.bad || in.left > 0 || state->version < STATE_VERSION_TIME_BASE ? ERR_CORRUPT : ERR_OK;
}
