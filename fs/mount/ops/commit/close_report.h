/* close_report.h - tells other hosts that a writer has closed a file, so that their watchers get IN_CLOSE_WRITE.
 *
 * Usually the commit at the last close says so. If the data went with earlier commits (timed ones, fsync, appends), the
 * close is reported through closes.h. */
#ifndef PACT_CLOSE_REPORT_H
#define PACT_CLOSE_REPORT_H

#include "fs/mount/files/handle.h"

/* Reports the close of a locked handle, if one of its commits has left the file open. */
void close_report(struct handle *handle);

#endif
