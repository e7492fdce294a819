/* round_trip.c - measures the round trip to each peer.
 *
 * Votes, pings and their answers carry the sender's clock, and echo the receiver's. Other messages carry no times,
 * because they wait behind entries. The mean and the deviation are smoothed like those of TCP (RFC 6298). A stall of
 * either process raises both. The recent minimum is the delay of the network alone, so only the minimum is multiplied.
 *
 * The times here are the caller's, and not running time. A stall can then lengthen a sample, but never shorten it. */
#include "replica/zab/round_trip.h"

#include "proto/base/number.h"

enum {
    US_PER_MS = 1000,
    WINDOW_MS = 1000, /* The minimum is taken over the last two windows of this length. */
    /* TCP needs up to five round trips and 600 ms for a segment that is lost three times in a row. */
    RETRANSMISSION_TRIPS = 10,
};

static bool carries_times(enum zab_message_kind kind)
{
    return kind == ZAB_VOTE || kind == ZAB_PING || kind == ZAB_PONG;
}

/* A time is echoed only once, so that the messages that pile up during a stall give one sample and not many. */
void round_trip_send(struct round_trip *trip, uint64_t now_ms, struct zab_message *message)
{
    if (!carries_times(message->kind))
        return;
    message->sent_ms = now_ms;
    message->echo_ms = trip->echo_ms != 0 ? trip->echo_ms + (now_ms - trip->arrived_ms) : 0;
    trip->echo_ms = 0;
}

static void add_first_sample(struct round_trip *trip, uint64_t now_ms, uint64_t sample_us)
{
    trip->state = ROUND_TRIP_MEASURED;
    trip->mean_us = trip->least_us = trip->least_before_us = sample_us;
    trip->deviation_us = sample_us / 2;
    trip->window_ms = now_ms;
}

static void add_sample(struct round_trip *trip, uint64_t now_ms, uint64_t sample_us)
{
    const uint64_t distance_us = number_max(sample_us, trip->mean_us) - number_min(sample_us, trip->mean_us);
    trip->deviation_us = (3 * trip->deviation_us + distance_us) / 4;
    trip->mean_us = (7 * trip->mean_us + sample_us) / 8;
    if (now_ms - trip->window_ms >= WINDOW_MS) {
        trip->window_ms = now_ms;
        trip->least_before_us = trip->least_us;
        trip->least_us = sample_us;
    }
    trip->least_us = number_min(trip->least_us, sample_us);
}

void round_trip_receive(struct round_trip *trip, uint64_t now_ms, const struct zab_message *message)
{
    if (message->sent_ms == 0)
        return;
    trip->echo_ms = message->sent_ms;
    trip->arrived_ms = now_ms;
    if (trip->state == ROUND_TRIP_UNKNOWN)
        trip->state = ROUND_TRIP_AWAITED;
    if (message->echo_ms == 0)
        return;
    /* Rounding can put the echo of a very short round trip ahead of the clock. */
    const uint64_t sample_ms = number_min(now_ms - number_min(message->echo_ms, now_ms), LINK_SILENCE_MS);
    if (trip->state == ROUND_TRIP_MEASURED)
        add_sample(trip, now_ms, sample_ms * US_PER_MS);
    else
        add_first_sample(trip, now_ms, sample_ms * US_PER_MS);
}

void round_trip_new_link(struct round_trip *trip)
{
    trip->echo_ms = 0;
}

uint64_t round_trip_least_ms(const struct round_trip *trip)
{
    return number_min(trip->least_us, trip->least_before_us) / US_PER_MS;
}

uint64_t round_trip_timeout_ms(const struct round_trip *trip)
{
    if (trip->state != ROUND_TRIP_MEASURED)
        return trip->state == ROUND_TRIP_AWAITED ? ZAB_PHASE_MS : 0;
    const uint64_t least_us = number_min(trip->least_us, trip->least_before_us);
    const uint64_t timeout_us = RETRANSMISSION_TRIPS * least_us + trip->mean_us + 4 * trip->deviation_us;
    return number_min(timeout_us / US_PER_MS, LINK_SILENCE_MS);
}
