/* close_report.h - tells other hosts that a writer has closed a file, so that their watchers get IN_CLOSE_WRITE.
 *
 * Usually the commit at the last close says so. If the data went with earlier commits (timed ones, fsync, appends), the
 * close is a request of its own. */
#ifndef PACT_CLOSE_REPORT_H
#define PACT_CLOSE_REPORT_H

#include "fs/mount/files/handle.h"

/* Submits the close of a locked handle, if one of its commits has left the file open. Nobody waits for the result. The
 * request is repeated for as long as there is no majority. */
void close_report(struct handle *handle);

#endif
