/* timer_wheel.h - many short timers. Setting, cancelling and taking a timer cost the same however many there are.
 *
 * The wheel has one slot for each of the next TIMER_WHEEL_MS milliseconds. A later timer is due at the end of that
 * span, so its owner must tolerate being early. Times are milliseconds of the caller's monotonic clock. One thread. */
#ifndef PACT_TIMER_WHEEL_H
#define PACT_TIMER_WHEEL_H

#include <stdint.h>

enum { TIMER_WHEEL_MS = 1024 };

/* Initialize it with its owner, and with zeros otherwise. */
struct timer {
    void *owner;
    uint64_t due_ms;
    struct timer *prev, *next; /* `prev` is NULL while the timer is not set. */
};

/* Initialize it with {0}. The wheel does not own its timers. */
struct timer_wheel {
    struct timer *slots[TIMER_WHEEL_MS]; /* utlists */
    uint64_t now_ms;                     /* Every timer is due within TIMER_WHEEL_MS from this time on. */
    uint64_t first_ms;                   /* No timer is due before this time, which is not before `now_ms`. */
};

/* Makes the timer due at `due_ms` at the latest. A timer that is set to an earlier time keeps that time. */
void timer_wheel_advance(struct timer_wheel *wheel, struct timer *timer, uint64_t due_ms);
void timer_wheel_cancel(struct timer_wheel *wheel, struct timer *timer); /* The timer need not be set. */
/* Cancels the earliest timer and returns its owner, if that timer is due. Returns NULL otherwise. */
void *timer_wheel_take(struct timer_wheel *wheel, uint64_t now_ms);
/* Returns when the earliest timer is due. Without a timer, that is the end of the wheel's span. */
uint64_t timer_wheel_next_ms(struct timer_wheel *wheel);

#endif
