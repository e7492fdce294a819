#include "fs/client/probe/survey.h"

#include "proto/base/number.h"

void survey_link_up(struct survey *survey, uint64_t now_ms)
{
    if (survey->pause_ms == 0 || now_ms - survey->linked_ms > 2 * (uint64_t)SURVEY_PAUSE_MAX_MS)
        survey->pause_ms = SURVEY_PAUSE_MIN_MS;
    survey->linked_ms = now_ms;
    survey->due_ms = now_ms + survey->pause_ms;
}

bool survey_is_due(const struct survey *survey, uint64_t trip_ms, uint64_t now_ms)
{
    return survey->probe == NULL && trip_ms >= SURVEY_NEAR_MS && now_ms >= survey->due_ms;
}

uint64_t survey_run(struct survey *survey, uint64_t now_ms)
{
    const uint64_t due_ms = probe_run(survey->probe, now_ms);
    if (!probe_round_is_over(survey->probe))
        return due_ms;
    if (++survey->rounds < SURVEY_ROUNDS)
        probe_begin_round(survey->probe);
    return now_ms;
}

bool survey_is_over(const struct survey *survey)
{
    return survey->rounds >= SURVEY_ROUNDS;
}

void survey_end(struct survey *survey, uint64_t now_ms)
{
    if (survey->probe == NULL)
        return;
    const bool lacks_answers = probe_count(survey->probe, PROBE_SILENT) + probe_count(survey->probe, PROBE_AWAITED) +
                                   probe_count(survey->probe, PROBE_NO_LEADER) +
                                   probe_count(survey->probe, PROBE_STRANGER) >
                               0;
    survey->pause_ms = number_min(2 * survey->pause_ms, SURVEY_PAUSE_MAX_MS);
    survey->due_ms = survey_is_over(survey) && !lacks_answers ? UINT64_MAX : now_ms + survey->pause_ms;
    probe_destroy(survey->probe);
    survey->probe = NULL;
    survey->rounds = 0;
}

/* The margin is smaller than that for a move, so no client moves again from a server that it has chosen. */
static bool is_as_near(uint64_t trip_ms, uint64_t least_ms)
{
    return trip_ms <= least_ms + least_ms / 4 + 1;
}

size_t survey_choose(const uint64_t *trips_ms, size_t count, size_t current, uint32_t random)
{
    uint64_t least_ms = UINT64_MAX;
    for (size_t i = 0; i < count; i++)
        least_ms = number_min(least_ms, trips_ms[i]);
    if (trips_ms[current] == UINT64_MAX || trips_ms[current] < least_ms + number_max(least_ms, SURVEY_NEAR_MS))
        return current;
    size_t near[PROBE_REPLICAS], near_count = 0;
    for (size_t i = 0; i < count && i < PROBE_REPLICAS; i++)
        if (is_as_near(trips_ms[i], least_ms))
            near[near_count++] = i;
    return near_count > 0 ? near[random % near_count] : current;
}
