/* write_behind.h - a stream whose bytes go to the disk at the pace at which they are written. Left to the kernel, a
 * large file stays in memory and is written in bursts, behind which the syncs of a replica on that disk wait for
 * seconds. While other programs want its processor, the writer takes about a third of it. */
#ifndef PACT_WRITE_BEHIND_H
#define PACT_WRITE_BEHIND_H

#include <stdio.h>

enum { WRITE_BEHIND_BYTES = 128 * 1024 }; /* The disk is given this much at a time. */

/* Returns a stream that writes to `fd`, an empty regular file, and owns it from then on. Never NULL. The stream has no
 * fileno(), and the file is not durable before an fsync of `fd`. What is on the disk leaves the page cache. */
FILE *write_behind_open(int fd);

#endif
