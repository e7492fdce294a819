#include "replica/runtime/loop/timekeeper.h"

#include "replica/state/base/time_math.h"

enum {
    ROUND_TRIP_MS = 250, /* a message that took longer says too little about its sender's clock */
    FORGET_MS = 5000,    /* The clock of a member that is silent for this long no longer counts. */
};

static int64_t since_boot(struct clock_reading now, int64_t origin_ns)
{
    return time_plus(origin_ns, (int64_t)now.boot_ns);
}

static int64_t origin_of(struct clock_reading now, int64_t time_ns)
{
    return time_minus(time_ns, (int64_t)now.boot_ns);
}

/* --- the other members --- */

static bool is_fresh(const struct member_clock *member, struct clock_reading now)
{
    return member->id != 0 && now.boot_ns - member->heard_ns < (uint64_t)FORGET_MS * 1000000;
}

/* Returns the member's slot, or else the slot that was heard of longest ago. */
static size_t slot_for(const struct timekeeper *keeper, uint32_t id)
{
    size_t oldest = 0;
    for (size_t i = 0; i < LIMIT_ENSEMBLE; i++) {
        if (keeper->members[i].id == id)
            return i;
        if (keeper->members[i].heard_ns < keeper->members[oldest].heard_ns)
            oldest = i;
    }
    return oldest;
}

void timekeeper_message(const struct timekeeper *keeper, struct clock_reading now, uint32_t id, struct peer_clock *to)
{
    const struct member_clock *member = &keeper->members[slot_for(keeper, id)];
    *to = (struct peer_clock){.wall_ns = now.wall_ns, .sent_ns = now.boot_ns};
    if (keeper->runs)
        to->stamp_ns = since_boot(now, keeper->base.boot_stamp_ns);
    if (member->id == id && is_fresh(member, now))
        to->echo_ns = member->sent_ns + (now.boot_ns - member->heard_ns);
}

void timekeeper_hear(struct timekeeper *keeper, struct clock_reading now, uint32_t id, bool from_leader,
                     const struct peer_clock *message)
{
    struct member_clock *member = &keeper->members[slot_for(keeper, id)];
    const int64_t trip_ns = (int64_t)(now.boot_ns - message->echo_ns);
    const bool timely = message->echo_ns != 0 && time_is_near(trip_ns, 0, ROUND_TRIP_MS);
    const bool first = member->id != id || !is_fresh(member, now) || message->echo_ns == 0;
    if (timely || first) {
        member->origin_ns = origin_of(now, time_plus(message->wall_ns, timely ? trip_ns / 2 : 0));
        member->confirmed = timely;
    }
    member->id = id;
    member->sent_ns = message->sent_ns;
    member->heard_ns = now.boot_ns;
    if (message->stamp_ns != 0 && (!keeper->runs || (from_leader && timely))) {
        keeper->base.boot_stamp_ns = origin_of(now, message->stamp_ns);
        keeper->runs = true;
    }
}

bool timekeeper_member(const struct timekeeper *keeper, struct clock_reading now, size_t slot, int64_t *wall_ns)
{
    *wall_ns = since_boot(now, keeper->members[slot].origin_ns);
    return is_fresh(&keeper->members[slot], now);
}

/* --- the date --- */

static void insert_sorted(int64_t *times, size_t count, int64_t time_ns)
{
    for (; count > 0 && times[count - 1] > time_ns; count--)
        times[count] = times[count - 1];
    times[count] = time_ns;
}

/* The median of the clocks decides. With an even number of clocks, the date as it has run so far breaks the tie. A
 * clock of this host is preferred to the median, which is only as exact as a round trip. */
static int64_t vote(const struct timekeeper *keeper, struct clock_reading now, int64_t so_far_ns)
{
    int64_t times[LIMIT_ENSEMBLE + 2] = {now.wall_ns}, wall_ns;
    size_t count = 1;
    for (size_t i = 0; i < LIMIT_ENSEMBLE; i++)
        if (timekeeper_member(keeper, now, i, &wall_ns))
            insert_sorted(times, count++, wall_ns);
    if (count % 2 == 0)
        insert_sorted(times, count++, so_far_ns);
    const int64_t median_ns = times[count / 2];
    if (time_is_near(now.wall_ns, median_ns, CLOCK_AGREE_MS))
        return now.wall_ns;
    return time_is_near(so_far_ns, median_ns, CLOCK_STEP_MS) ? so_far_ns : median_ns;
}

int64_t timekeeper_date(const struct timekeeper *keeper, struct clock_reading now, int64_t offset_ns)
{
    const int64_t stamp_ns = since_boot(now, keeper->base.boot_stamp_ns);
    return vote(keeper, now, keeper->runs ? time_plus(stamp_ns, offset_ns) : now.wall_ns);
}

/* --- leading --- */

/* Elapsed time comes from the count of this replica or of another member. Otherwise it comes from this host's uptime,
 * if this host led last and has not rebooted. If neither is available, only the date can show how long the ensemble was
 * down. */
void timekeeper_lead(struct timekeeper *keeper, struct clock_reading now, const struct time_base *logged,
                     int64_t least_ns)
{
    const bool same_boot = logged->boot != 0 && logged->boot == keeper->base.boot;
    int64_t stamp_ns = least_ns;
    if (keeper->runs || same_boot)
        stamp_ns = since_boot(now, keeper->runs ? keeper->base.boot_stamp_ns : logged->boot_stamp_ns);
    const int64_t by_date_ns = time_minus(vote(keeper, now, time_plus(stamp_ns, logged->offset_ns)), logged->offset_ns);
    /* Taking the date where it is close keeps the errors of many terms from adding up. */
    if (!(keeper->runs || same_boot) || time_is_near(by_date_ns, stamp_ns, CLOCK_STEP_MS))
        stamp_ns = by_date_ns;
    if (stamp_ns < least_ns && !time_is_near(stamp_ns, least_ns, CLOCK_STEP_MS))
        stamp_ns = least_ns;
    keeper->base.boot_stamp_ns = origin_of(now, stamp_ns);
    keeper->base.offset_ns = logged->offset_ns;
    keeper->runs = true;
}

int64_t timekeeper_stamp(struct timekeeper *keeper, struct clock_reading now)
{
    struct time_base *base = &keeper->base;
    const int64_t date_ns = timekeeper_date(keeper, now, base->offset_ns);
    const int64_t offset_ns = time_minus(date_ns, since_boot(now, base->boot_stamp_ns));
    if (!time_is_near(offset_ns, base->offset_ns, CLOCK_STEP_MS))
        base->offset_ns = time_is_near(offset_ns, 0, CLOCK_STEP_MS / 2) ? 0 : offset_ns;
    return time_minus(date_ns, base->offset_ns);
}
