/* path.h - splits and checks the paths and names of znodes. */
#ifndef PACT_PATH_H
#define PACT_PATH_H

#include "proto/base/bytes.h"

/* Takes the first component off a path. False if nothing is left. */
bool path_next(struct bytes *path, struct bytes *component);
/* The last component and what comes before it, without the '/' between. */
void path_split(struct bytes path, struct bytes *before, struct bytes *last);
int path_check(struct bytes path);
int name_check(struct bytes name);

#endif
