/* survey.h - finds a server that is clearly nearer than the current one, by the round trips of a probe.
 *
 * A survey begins after a pause on each new link. It is repeated while a server does not answer, because that server
 * may be the near one. The pause doubles each time, also across short links, so a near server that turns the client
 * away causes few moves. Times are CLOCK_BOOTTIME in milliseconds. Not thread-safe. */
#ifndef PACT_SURVEY_H
#define PACT_SURVEY_H

#include "fs/client/probe/probe.h"

enum {
    SURVEY_NEAR_MS = 3, /* A nearer server must save at least this much, and half of the round trip. */
    SURVEY_ROUNDS = 5,  /* The shortest of so many round trips counts. */
    SURVEY_PAUSE_MIN_MS = 1000,
    SURVEY_PAUSE_MAX_MS = 32000,
};

/* Initialize it with {0}. */
struct survey {
    struct probe *probe; /* The caller makes it when survey_is_due. It is NULL between two surveys. */
    unsigned rounds;     /* that are over */
    uint64_t linked_ms;  /* when the client's link came up */
    uint64_t due_ms, pause_ms;
};

void survey_link_up(struct survey *survey, uint64_t now_ms);
/* `trip_ms` is that of the client's link. No server can be clearly nearer than a link below SURVEY_NEAR_MS. */
bool survey_is_due(const struct survey *survey, uint64_t trip_ms, uint64_t now_ms);
/* Runs the probe, and returns the latest time for the next call. */
uint64_t survey_run(struct survey *survey, uint64_t now_ms);
bool survey_is_over(const struct survey *survey);
/* Ends the probe, if there is one, and plans the next survey. */
void survey_end(struct survey *survey, uint64_t now_ms);

/* Returns the index of the server to use, from the round trips of `count` servers; UINT64_MAX stands for no answer. The
 * `random` number chooses among servers that are about equally near. */
size_t survey_choose(const uint64_t *trips_ms, size_t count, size_t current, uint32_t random);

#endif
