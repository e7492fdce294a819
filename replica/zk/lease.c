#include "replica/zk/lease.h"

#include "proto/base/number.h"

enum {
    REPORT_MS = 300,   /* A busy client's session is reported this often, and so is one whose report was lost. */
    REPORT_SHARE = 10, /* A short session is reported so many times in its timeout. */
    CONFIRM_SHARE = 8, /* After a pause of the client, the leader gets this part of the timeout to confirm. */
    MOVE_MS = 2500,    /* Java's client sleeps for up to 2.1 s before it tries its only address again. */
};

struct zk_lease zk_lease_new(uint32_t timeout_ms, uint64_t asked_ms, uint64_t now_ms)
{
    return (struct zk_lease){timeout_ms, asked_ms, asked_ms, now_ms, now_ms, now_ms};
}

bool zk_lease_is_unconfirmed(const struct zk_lease *lease)
{
    return lease->timeout_ms != 0 && lease->wanted_ms > lease->confirmed_ms;
}

static void want_report(struct zk_lease *lease, uint64_t now_ms)
{
    if (!zk_lease_is_unconfirmed(lease))
        lease->doubted_ms = now_ms;
    lease->wanted_ms = now_ms;
}

void zk_lease_hear(struct zk_lease *lease, uint64_t now_ms)
{
    lease->spoke_ms = now_ms;
    want_report(lease, now_ms);
}

void zk_lease_hold_event(struct zk_lease *lease, uint64_t now_ms)
{
    if (!zk_lease_is_unconfirmed(lease) && now_ms < lease->spoke_ms + lease->timeout_ms)
        want_report(lease, now_ms);
}

void zk_lease_confirm(struct zk_lease *lease, uint64_t reported_ms)
{
    lease->confirmed_ms = number_max(lease->confirmed_ms, reported_ms);
}

bool zk_lease_lets_send(const struct zk_lease *lease, uint64_t now_ms)
{
    return lease->timeout_ms == 0 || now_ms < lease->confirmed_ms + lease->timeout_ms / 3;
}

bool zk_lease_needs_report(const struct zk_lease *lease, uint64_t now_ms)
{
    return zk_lease_is_unconfirmed(lease) &&
           now_ms >= lease->reported_ms + number_min(REPORT_MS, lease->timeout_ms / REPORT_SHARE);
}

bool zk_lease_has_run_out(const struct zk_lease *lease, uint64_t now_ms)
{
    return lease->timeout_ms != 0 && now_ms >= lease->confirmed_ms + (uint64_t)lease->timeout_ms / 3 * 2;
}

/* A client that runs speaks within two thirds of the timeout, so its connection still ends in time. */
bool zk_lease_ends_connection(const struct zk_lease *lease, uint64_t now_ms)
{
    return zk_lease_is_unconfirmed(lease) && zk_lease_has_run_out(lease, now_ms) &&
           now_ms >= lease->doubted_ms + lease->timeout_ms / CONFIRM_SHARE;
}

bool zk_lease_needs_move(const struct zk_lease *lease, uint64_t now_ms)
{
    return lease->timeout_ms != 0 && now_ms + MOVE_MS >= lease->confirmed_ms + lease->timeout_ms;
}
