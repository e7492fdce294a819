/* disk_wait.h - lets a second thread stand in for a thread that waits for the disk. */
#ifndef PACT_DISK_WAIT_H
#define PACT_DISK_WAIT_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

/* Whoever holds the lock while `is_waiting` is set may use the watched thread's data, because that thread cannot go on.
 */
struct disk_wait {
    pthread_mutex_t lock;
    bool is_waiting;
    uint64_t count; /* of the waits that have begun */
};

/* Records the later waits of the calling thread in `wait`, which is borrowed. NULL ends that. */
void disk_wait_watch(struct disk_wait *wait);
/* Call these around each call that may wait for the disk. They keep errno, and do nothing in a thread that is not
 * watched. */
void disk_wait_begin(void);
void disk_wait_end(void);

#endif
