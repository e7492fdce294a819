/* heap_gaps.h - counts the free blocks of glibc's heaps. */
#ifndef PACT_HEAP_GAPS_H
#define PACT_HEAP_GAPS_H

#include <stdint.h>

/* A small gap has 4 to 64 KiB. Smaller gaps hold no whole page, and are not counted. */
struct heap_gaps {
    uint64_t small_count, small_bytes, large_bytes;
};

/* Returns an estimate, or zeros if the allocator gives no figures. A gap counts even if the system has its pages. The
 * call locks each heap while it visits the gaps, but makes no system call for a gap. */
struct heap_gaps heap_gaps_count(void);

#endif
