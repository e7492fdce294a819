/* tables.h - makes the product's fixed tables tiny in some runs, so that the code for a full table runs all the time.
 *
 * The simulator compiles its own copy of the sources that CMakeLists.txt lists, with tables_override.h before each.
 * That header turns the constants into calls of table_size. The structs keep their real sizes. */
#ifndef PACT_SIM_TABLES_H
#define PACT_SIM_TABLES_H

#include <stdbool.h>
#include <stdint.h>

enum fixed_table {
    TABLE_LEVELS,          /* answers to syncs that wait for their zxid */
    TABLE_TURN_SESSIONS,   /* ZooKeeper sessions that begin in one turn */
    TABLE_HEARTBEATS,      /* sessions in one message */
    TABLE_IN_FLIGHT,       /* unanswered requests of a session; the kept results and the handover follow this size */
    TABLE_MISSED_CHANGES,  /* changes that are kept for mounts that reconnect */
    TABLE_MESSAGE_ENTRIES, /* entries in one message */
    TABLE_PINNED_FETCHES,  /* fetches that outlive their file */
    TABLES
};

/* Chooses the sizes for the next run. They hold for the whole process until the next call. */
void tables_choose(bool are_tiny, uint64_t seed);
unsigned table_size(enum fixed_table table, unsigned real_size);

#endif
