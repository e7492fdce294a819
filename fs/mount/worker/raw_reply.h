/* raw_reply.h - answers a request of the kernel that libfuse has not seen. */
#ifndef PACT_RAW_REPLY_H
#define PACT_RAW_REPLY_H

#include <stddef.h>
#include <stdint.h>

enum { REQUEST_STATX = 52 }; /* Linux 6.6 added this request; Debian 12's headers are older. */

/* `error` is 0 or an errno, with which `len` must be 0. A failure is logged. */
void raw_reply(int device, uint64_t unique, int error, void *body, size_t len);

#endif
