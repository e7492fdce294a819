/* hash_table.h - uthash, which aborts when memory runs out, as memory.h does. By itself it would exit in silence. */
#ifndef PACT_HASH_TABLE_H
#define PACT_HASH_TABLE_H

#include <stdlib.h>

#define uthash_fatal(message) abort()
#include <uthash.h>

#endif
