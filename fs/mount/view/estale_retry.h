/* estale_retry.h - calls that were answered with ESTALE so that the kernel looks their names up again and retries. The
 * kernel retries only once; a second ESTALE would reach the process. So each such call is noted by thread and names. It
 * cannot be noted on the inode, which the mount may forget in between, when the kernel drops its last reference. */
#ifndef PACT_ESTALE_RETRY_H
#define PACT_ESTALE_RETRY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum {
    ESTALE_RETRY_CALLS = 1024, /* at most; calls that were never retried are overwritten */
    ESTALE_RETRY_PLACES = 8,   /* slots in which one key can be */
};

struct estale_retry {
    _Atomic uint64_t calls[ESTALE_RETRY_CALLS]; /* 0: free */
};

/* Returns the key of a thread's call with one name, or with two (rename). It is never 0. */
uint64_t estale_retry_key(uint32_t tid, uint64_t parent, const char *name, uint64_t to_parent, const char *to_name);
/* This function and the next are thread-safe. */
void estale_retry_note(struct estale_retry *back, uint64_t key);
/* Returns whether this call is the retry of one that was answered with ESTALE. It returns true only once for each
 * note. */
bool estale_retry_again(struct estale_retry *back, uint64_t key);

#endif
