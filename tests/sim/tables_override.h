/* tables_override.h - the compiler reads this before each source that has a table of tables.h. */
#ifndef PACT_SIM_TABLES_OVERRIDE_H
#define PACT_SIM_TABLES_OVERRIDE_H

#include "proto/base/limits.h"
#include "tests/sim/tables.h"

/* A macro is not expanded within itself, so there its name is that of the enum's constant. */
#define LEVELS                 table_size(TABLE_LEVELS, LEVELS)
#define TURN_SESSIONS          ((int)table_size(TABLE_TURN_SESSIONS, TURN_SESSIONS))
#define STREAM_MESSAGE_ENTRIES table_size(TABLE_MESSAGE_ENTRIES, STREAM_MESSAGE_ENTRIES)
#define HANDOVER_REQUESTS      (HANDOVER_REQUESTS / REAL_IN_FLIGHT * LIMIT_IN_FLIGHT)

enum {
    REAL_HEARTBEATS = LIMIT_HEARTBEATS,
    REAL_IN_FLIGHT = LIMIT_IN_FLIGHT,
    REAL_RESULTS = LIMIT_RESULTS,
    REAL_MISSED_CHANGES = LIMIT_MISSED_CHANGES,
    REAL_PINNED_FETCHES = LIMIT_PINNED_FETCHES,
};

#undef LIMIT_HEARTBEATS
#undef LIMIT_IN_FLIGHT
#undef LIMIT_RESULTS
#undef LIMIT_MISSED_CHANGES
#undef LIMIT_PINNED_FETCHES
#define LIMIT_HEARTBEATS     table_size(TABLE_HEARTBEATS, REAL_HEARTBEATS)
#define LIMIT_IN_FLIGHT      table_size(TABLE_IN_FLIGHT, REAL_IN_FLIGHT)
#define LIMIT_RESULTS        (REAL_RESULTS * LIMIT_IN_FLIGHT / REAL_IN_FLIGHT)
#define LIMIT_MISSED_CHANGES table_size(TABLE_MISSED_CHANGES, REAL_MISSED_CHANGES)
#define LIMIT_PINNED_FETCHES table_size(TABLE_PINNED_FETCHES, REAL_PINNED_FETCHES)

#endif
