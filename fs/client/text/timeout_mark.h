/* timeout_mark.h - the attribute by which a process learns whether a call of its children may have timed out. */
#ifndef PACT_TIMEOUT_MARK_H
#define PACT_TIMEOUT_MARK_H

/* A decimal number, which changes before any call on the mount fails with ETIMEDOUT, and with each new worker. */
#define TIMEOUT_MARK_XATTR "user.pact.timeout_mark"

#endif
