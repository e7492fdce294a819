/* heap_trimmer.h - returns the process's freed memory to the system.
 *
 * glibc returns only the end of a heap by itself, so one small allocation keeps all that was freed below it. A thread
 * therefore trims the heaps every few seconds. */
#ifndef PACT_HEAP_TRIMMER_H
#define PACT_HEAP_TRIMMER_H

#include <stdbool.h>

enum heaps {
    HEAPS_SHARED,     /* All threads use one heap. That suits threads which take turns at the same data. */
    HEAPS_PER_THREAD, /* No thread waits for another's allocations, but each heap can keep up to 4 MiB. */
};

/* Call this once, before the process starts other threads. The thread lasts as long as the process. If the thread
 * cannot start, the process keeps its freed memory. */
void heap_trimmer_start(enum heaps heaps);

/* A trim makes a system call for each gap while the heap is locked, and cannot leave out the small gaps. Returns false
 * if thousands of small gaps hold most of the free memory. With HEAPS_PER_THREAD, the trimmer then does nothing. */
bool heap_trim_is_worth_its_pause(void);

#endif
