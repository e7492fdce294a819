/* write_behind.h - a stream whose bytes reach the disk as fast as they are written. Otherwise the kernel keeps a large
 * file in memory and writes it in bursts, which delay the syncs of a replica on that disk for seconds. While other
 * programs need the processor, the writer uses about a third of it. */
#ifndef PACT_WRITE_BEHIND_H
#define PACT_WRITE_BEHIND_H

#include <stdio.h>

enum { WRITE_BEHIND_BYTES = 128 * 1024 }; /* The disk is given this much at a time. */

/* Returns a stream that writes to `fd`, an empty regular file, and owns it from then on. Never NULL. The stream has no
 * fileno(), and the file is not durable before an fsync of `fd`. What is on the disk leaves the page cache. */
FILE *write_behind_open(int fd);

#endif
