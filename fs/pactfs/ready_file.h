/* ready_file.h - the file of -o ready=FILE, which exists while this supervisor serves the tree. Without that option,
 * these functions do nothing. */
#ifndef PACT_READY_FILE_H
#define PACT_READY_FILE_H

#include "fs/pactfs/options.h"

/* Removes the file that a killed pactfs has left. Returns false after a message if the path is not usable. */
bool ready_file_prepare(const struct options *options);
void ready_file_create(const struct options *options);
void ready_file_remove(const struct options *options);

#endif
