/* key_file.h - reloads replica.key when it changes while the replica runs. */
#ifndef PACT_KEY_FILE_H
#define PACT_KEY_FILE_H

#include "replica/runtime/loop/runtime.h"

/* Keeps the replica's keys in step with the file; links that use a removed key end. A file that is unreadable, or has
 * none of the keys in use, is reported and ignored, since it would cut this replica off. */
void key_file_watch(struct replica *replica);
void key_file_leave(struct replica *replica);

#endif
