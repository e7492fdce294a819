/* hash_table.h - makes uthash abort when memory runs out, as memory.h does. By default uthash exits silently. */
#ifndef PACT_HASH_TABLE_H
#define PACT_HASH_TABLE_H

#include <stdlib.h>

#define uthash_fatal(message) abort()
#include <uthash.h>

#endif
